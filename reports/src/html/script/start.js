// Starts the page.
function drawWithTheme() {
  readTheme();
  drawn.forEach(legend);
  drawAll();
}

const buttons = {
  whole: () => zoom(0, data.end),
  closer: () => { const middle = view.at ?? (view.start + view.end) / 2, span = (view.end - view.start) / 2; zoom(middle - span / 2, middle + span / 2); },
  first: () => { zoom(data.violation - UNITS / 2, data.violation + UNITS / 2); moveTo(data.violation); },
};
for (const [id, action] of Object.entries(buttons)) document.getElementById(id).addEventListener('click', action);
if (data.violation === null) document.getElementById('first').remove();
for (const element of document.querySelectorAll('.scripted')) element.hidden = false;
list.classList.add('live');
drawn.forEach(listen);
searchOperations();
drawWithTheme();
selectTime(data.violation ?? data.workload_end);
scrollToTime(data.violation ?? 0);
clearTimeout(saving); // The fragment describes only a view that the reader has chosen.
loadView();
addEventListener('hashchange', loadView);
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', drawWithTheme);
// A table that is wider than the page can be scrolled with the keyboard once it has the focus.
function letTablesScroll() {
  for (const box of document.querySelectorAll('.scroll')) box.tabIndex = box.scrollWidth > box.clientWidth ? 0 : -1;
}
letTablesScroll();
let width = document.body.clientWidth;
new ResizeObserver(() => {
  if (width !== document.body.clientWidth) { width = document.body.clientWidth; drawAll(); letTablesScroll(); }
}).observe(document.body);
