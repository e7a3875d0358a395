// The filter of the timeline. Faults and the violation stay whatever node and text are chosen.
for (const section of document.querySelectorAll('#happenings')) {
  const form = section.querySelector('form'), box = section.querySelector('.rows');
  const filter = () => {
    const node = form.elements.node.value, text = form.elements.text.value.toLowerCase();
    for (const row of box.querySelectorAll('tr:not(.failure)')) {
      const [, own, source, words] = [...row.cells].map(cell => cell.textContent);
      const matches = (!node || own === node) && `${source} ${words}`.toLowerCase().includes(text);
      row.hidden = !form.elements[row.className].checked || !(matches || row.className === 'faults');
    }
    const failure = box.querySelector('.failure');
    if (failure) box.scrollTop = failure.offsetTop - box.clientHeight * 0.85;
  };
  form.addEventListener('input', filter);
  form.addEventListener('submit', event => event.preventDefault());
  filter();
}
