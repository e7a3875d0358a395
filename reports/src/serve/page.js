// Replaces the list by the current one: each second while a test runs, and otherwise every five seconds.
const update = async () => {
  try {
    const text = await (await fetch(location)).text();
    const list = document.getElementById("runs");
    const current = new DOMParser().parseFromString(text, "text/html").getElementById("runs");
    if (list.innerHTML !== current.innerHTML) {
      const focused = list.contains(document.activeElement) && document.activeElement.getAttribute("href");
      list.replaceWith(current);
      if (focused) [...current.querySelectorAll("a")].find((link) => link.getAttribute("href") === focused)?.focus();
    }
  } catch {
    // The server has ended. It may be started again.
  }
  setTimeout(update, document.querySelector(".running") ? 1000 : 5000);
};
setTimeout(update, 1000);
