// The cursor: one selected time, which all charts mark, and the state of each node at that time.
const slider = document.getElementById('at');
const states = document.querySelectorAll('#moment tbody tr');
// Everything with a time axis. `period` returns the first and the last time, and `sides` their positions in pixels.
const plots = [...document.querySelectorAll('.plot')].map(element => {
  const cursor = element.appendChild(Object.assign(document.createElement('i'), { className: 'cursor', hidden: true }));
  const numbers = name => element.dataset[name].split(' ').map(Number);
  return {
    element, cursor,
    period: () => element.dataset.period ? numbers('period') : [view.start, view.end],
    sides: () => element.dataset.sides ? numbers('sides').map(side => side * element.clientWidth) : [LEFT, element.clientWidth - RIGHT],
  };
});

const timeAt = (plot, x) => {
  const [start, end] = plot.period(), [left, right] = plot.sides();
  return Math.round(start + Math.min(Math.max((x - left) / (right - left), 0), 1) * (end - start));
};

function placeCursor() {
  for (const plot of plots) {
    const [start, end] = plot.period(), [left, right] = plot.sides();
    plot.cursor.hidden = view.at === null || view.at < start || view.at > end;
    plot.cursor.style.left = left + (view.at - start) / (end - start) * (right - left) + 'px';
  }
}

// Selects a time, and no operation any more.
function selectTime(time) {
  view.at = Math.min(Math.max(time, 0), data.end);
  view.event = null;
  slider.value = view.at;
  slider.setAttribute('aria-valuetext', seconds(view.at));
  document.getElementById('moment-time').textContent = seconds(view.at);
  document.getElementById('in-force').textContent = faultsAt(view.at).join('; ') || 'none';
  data.lanes.forEach((lane, position) => {
    stateAt(lane, view.at).forEach((text, cell) => { states[position].cells[cell + 1].textContent = text; });
  });
  placeCursor();
  saveView();
}

const faultsAt = time => data.faults.flatMap(({ name, windows }) =>
  windows.filter(([start, end]) => start <= time && time <= end).map(([, , label]) => label.startsWith(name) ? label : `${name} ${label}`));

const hasMessages = data.lanes.some(({ sent }) => sent.length > 0);
// Only messages before the first violation are recorded, so older ones are not shown for later times.
const RECENT = UNITS / 5;

// Returns the cells of a row: the role, the term, the commit index, the last entry, the last messages and the last lines of the
// log.
function stateAt({ spans, paused, log, lines, sent }, time) {
  const [, , state, term] = spans.findLast(([start]) => start <= time) || [];
  const stopped = paused.some(([start, end]) => start <= time && time < end) ? ', stopped' : '';
  const i = firstFrom(log.time, time + 1) - 1;
  const last = lines => lines.filter(([at]) => at <= time).slice(-3).map(([at, text]) => `${seconds(at)} ${text}`).join('\n') || '–';
  return [
    state === undefined ? '–' : data.states[state].name + stopped, term || '–',
    i < 0 ? '–' : log.commit[i], i < 0 ? '–' : `${log.index[i]}@${log.term[i]}`,
    ...(hasMessages ? [last(sent.filter(([at]) => at + RECENT >= time))] : []), last(lines),
  ];
}

slider.max = data.end;
slider.step = Math.max(1, Math.round(data.end / 2000));
// Selects a time, and scrolls the operations to it.
const moveTo = time => { selectTime(time); scrollToTime(view.at); };
slider.addEventListener('input', () => moveTo(Number(slider.value)));
for (const plot of plots.filter(({ element }) => element.dataset.period)) {
  plot.element.addEventListener('click', event => {
    if (!event.target.closest('[data-event]')) moveTo(timeAt(plot, event.clientX - plot.element.getBoundingClientRect().left));
  });
}
