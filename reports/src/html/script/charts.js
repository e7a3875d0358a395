// The charts, drawn on canvases. All of them show the same period, so zooming one zooms all.
const RIGHT = 12, ROW = 20, AXIS = 26, FONT = '12px system-ui, sans-serif';
// The left margin contains the names of rows, of which those of the nemeses are the longest.
const pen = document.createElement('canvas').getContext('2d');
pen.font = FONT;
const ROW_LABELS = [...data.faults.map(row => row.label), ...data.lanes.map(lane => lane.node)];
const LEFT = Math.min(120, Math.max(76, ...ROW_LABELS.map(label => pen.measureText(label).width + 16)));
// The entries of the legends that are switched off.
const hidden = new Set();
const theme = {};
const readTheme = () => {
  const style = getComputedStyle(document.documentElement);
  for (const name of ['paper', 'ink', 'muted', 'grid', 'ok', 'fail', 'info', 'follower', 'down', 'bad']) theme[name] = style.getPropertyValue('--' + name).trim();
};

let least = Infinity, most = 0;
for (const micros of ops.micros) { least = Math.min(least, Math.max(micros, 1)); most = Math.max(most, micros, 1); }
if (!ops.micros.length) { least = 100; most = 1e6; }
const lowest = Math.floor(Math.log10(least)), highest = Math.max(Math.ceil(Math.log10(most)), lowest + 1);

// This function is called for every data point, so it must be fast.
const opColor = kind => kind & 3 ? theme[data.outcomes[kind & 3].name] : kind >> 2 ? data.functions[kind >> 2].color : theme.ok;
const stateColor = state => ({ follower: theme.follower, down: theme.down }[data.states[state].name] || data.states[state].color);

const timeStep = (span, wanted) => {
  const minute = 60 * UNITS;
  const steps = [];
  for (let power = 1; power <= 1e6; power *= 10) for (const digit of [1, 2, 5]) if (digit * power <= 30 * UNITS) steps.push(digit * power);
  steps.push(30 * UNITS);
  for (const minutes of [1, 2, 5, 10, 15, 30, 60, 120, 240, 480, 1440]) steps.push(minutes * minute);
  for (let days = 2; days < 5000; days *= 2) steps.push(days * 1440 * minute);
  return steps.find(step => span / step <= wanted) || span;
};

// Draws the time axis, the first violation and the end of the workload.
function frame(chart) {
  const { ctx, width } = chart;
  const top = 2, bottom = chart.height - AXIS;
  const x = time => LEFT + (time - view.start) / (view.end - view.start) * (width - LEFT - RIGHT);
  Object.assign(chart, { top, bottom, x });
  ctx.clearRect(0, 0, width, chart.height);
  ctx.font = FONT;
  ctx.textBaseline = 'middle';
  const step = timeStep(view.end - view.start, Math.max(3, (width - LEFT) / 110));
  const digits = Math.max(0, -Math.floor(Math.log10(step / UNITS) + 1e-9));
  ctx.textAlign = 'center';
  for (let time = Math.ceil(view.start / step) * step; time <= view.end; time += step) {
    ctx.fillStyle = theme.grid;
    ctx.fillRect(Math.round(x(time)), top, 1, bottom - top);
    ctx.fillStyle = theme.muted;
    const label = step >= 3600 * UNITS ? Math.round(time / 3600 / UNITS) + ' h'
      : step >= 60 * UNITS ? Math.round(time / 60 / UNITS) + ' min' : seconds(time, digits);
    ctx.fillText(label, Math.min(Math.max(x(time), LEFT), width - RIGHT - 14), bottom + 14);
  }
  ctx.fillRect(LEFT, bottom, width - LEFT - RIGHT, 1);
  if (data.violation !== null && data.violation >= view.start && data.violation <= view.end) {
    ctx.fillStyle = theme.bad;
    ctx.fillRect(x(data.violation) - .75, top, 1.5, bottom - top);
    ctx.textAlign = 'center';
    ctx.fillText('✗', x(data.violation), bottom + 5);
  }
  if (data.workload_end > view.start && data.workload_end < view.end) {
    ctx.setLineDash([4, 3]);
    ctx.strokeStyle = theme.muted;
    ctx.beginPath();
    ctx.moveTo(x(data.workload_end), top);
    ctx.lineTo(x(data.workload_end), bottom);
    ctx.stroke();
    ctx.setLineDash([]);
  }
}

function fitted(ctx, text, x, y, room) {
  if (ctx.measureText(text).width > room) {
    let most = text.length;
    while (most > 3 && ctx.measureText(text.slice(0, most) + '…').width > room) most--;
    if (most <= 3) return;
    text = text.slice(0, most).trimEnd() + '…';
  }
  ctx.fillText(text, x, y);
}

function level(chart, y, label) {
  const { ctx } = chart;
  ctx.fillStyle = theme.grid;
  if (y < chart.bottom - 1) ctx.fillRect(LEFT, Math.round(y), chart.width - LEFT - RIGHT, 1);
  ctx.fillStyle = theme.muted;
  ctx.textAlign = 'right';
  ctx.fillText(label, LEFT - 8, y);
}

function clipped(chart, draw) {
  chart.ctx.save();
  chart.ctx.beginPath();
  chart.ctx.rect(LEFT, 0, chart.width - LEFT - RIGHT, chart.bottom);
  chart.ctx.clip();
  draw();
  chart.ctx.restore();
}

const charts = {
  faults: {
    height: 8 + AXIS + data.faults.length * ROW,
    draw() {
      const { ctx } = this;
      data.faults.forEach((row, position) => {
        const y = this.top + 2 + position * ROW;
        ctx.textAlign = 'right';
        ctx.fillStyle = theme.ink;
        ctx.fillText(row.label, LEFT - 8, y + ROW / 2, LEFT - 10);
        ctx.textAlign = 'left';
        clipped(this, () => row.windows.forEach(([start, end, label], i) => {
          if (end < view.start || start > view.end) return;
          const from = Math.max(this.x(start), LEFT), to = Math.max(this.x(end), from + 1);
          ctx.fillStyle = row.color;
          ctx.globalAlpha = .55;
          ctx.fillRect(from, y + 1, to - from, ROW - 3);
          ctx.globalAlpha = 1;
          ctx.fillRect(from, y + 1, 1, ROW - 3);
          const next = i + 1 < row.windows.length ? Math.min(this.x(row.windows[i + 1][0]), this.width - RIGHT) : this.width - RIGHT;
          ctx.fillStyle = theme.ink;
          if (next - from > 36) fitted(ctx, label, from + 4, y + ROW / 2, next - from - 8);
        }));
      });
    },
    tip(px, py) {
      const row = data.faults[Math.floor((py - this.top - 2) / ROW)];
      const hit = row && row.windows.find(([start, end]) => px >= this.x(start) - 2 && px <= this.x(end) + 2);
      return hit && `${row.name}: ${hit[2]}\n${seconds(hit[0])} to ${seconds(hit[1])} (${length(hit[1] - hit[0])})\n${hit[3]}`;
    },
  },
  latency: {
    height: 190,
    legend: [
      ...data.functions.map((f, i) => ({ id: 'f' + i, name: f.name, color: () => opColor(i << 2) })),
      { id: 'o1', name: 'failed', color: () => theme.fail }, { id: 'o2', name: 'unknown', color: () => theme.info },
    ],
    y(micros) { return this.bottom - (Math.log10(Math.max(micros, 1)) - lowest) / (highest - lowest) * (this.bottom - this.top - 8); },
    shows(i) { return (!matching || matching[i]) && !hidden.has('f' + (ops.kind[i] >> 2)) && !hidden.has('o' + (ops.kind[i] & 3)); },
    draw() {
      const { ctx } = this;
      for (let power = lowest; power <= highest; power++) {
        const ms = 10 ** (power - 3);
        level(this, this.y(10 ** power), (ms >= 1 ? grouped(ms) : String(+ms.toFixed(3))) + ' ms');
      }
      const from = firstFrom(ops.time, view.start), to = firstFrom(ops.time, view.end + 1);
      const size = to - from > 20000 ? 2 : to - from > 4000 ? 2.5 : 3.5;
      // Failures and unknown outcomes are drawn last, because they are rare and important. Within an outcome, the
      // functions are drawn in the order of the operations, so that none hides another.
      clipped(this, () => {
        for (const outcome of [0, 1, 2]) {
          const side = outcome ? size + 2 : size;
          ctx.globalAlpha = outcome ? .85 : to - from > 20000 ? .35 : .6;
          let last = -1;
          for (let i = from; i < to; i++) {
            const kind = ops.kind[i];
            if ((kind & 3) !== outcome || !this.shows(i)) continue;
            if (kind !== last) ctx.fillStyle = opColor(last = kind);
            mark(ctx, outcome, this.x(ops.time[i]), this.y(ops.micros[i]), side);
          }
        }
        ctx.globalAlpha = 1;
      });
      if (!ops.micros.length) {
        ctx.textAlign = 'center';
        ctx.fillStyle = theme.muted;
        ctx.fillText('no operation was recorded', this.width / 2, this.top + 80);
      }
    },
    // Returns the operation whose point is the nearest one.
    operationAt(px, py) {
      const scale = (view.end - view.start) / (this.width - LEFT - RIGHT);
      const time = view.start + (px - LEFT) * scale;
      let best, distance = 144;
      for (let i = firstFrom(ops.time, time - 12 * scale), end = firstFrom(ops.time, time + 12 * scale); i < end; i++) {
        if (!this.shows(i)) continue;
        const d = (this.x(ops.time[i]) - px) ** 2 + (this.y(ops.micros[i]) - py) ** 2;
        if (d < distance) { distance = d; best = i; }
      }
      return best;
    },
    tip(px, py) {
      const i = this.operationAt(px, py);
      return i === undefined ? '' : `${sentence(i)} · ${outcomeOf(i)} · ${length(ops.micros[i] / 10)}\n`
        + `invoked at ${seconds(ops.time[i])} by process ${ops.process[i]}`;
    },
  },
  throughput: {
    height: 140,
    legend: ['ok', 'fail', 'info'].map((name, i) => ({ id: 't' + i, name: ['ok', 'failed', 'unknown'][i], color: () => theme[name] })),
    draw() {
      const { ctx } = this, { buckets } = data, strip = 16, base = this.bottom - strip - 10;
      let peak = 1;
      for (const name of ['ok', 'fail', 'info']) for (const number of buckets[name]) peak = Math.max(peak, number / buckets.seconds);
      let step = 1;
      for (let power = 1, found = false; !found; power *= 10) {
        for (const digit of [1, 2, 5]) if (!found && peak / (digit * power) <= 3) { step = digit * power; found = true; }
      }
      const y = rate => base - rate / (Math.ceil(peak / step) * step) * (base - this.top - 8);
      for (let rate = 0; rate <= Math.ceil(peak / step) * step; rate += step) level(this, y(rate), grouped(rate) + '/s');
      clipped(this, () => {
        ['ok', 'fail', 'info'].forEach((name, position) => {
          if (hidden.has('t' + position) || !buckets[name].some(number => number)) return;
          // Failures are rare, and a line at zero would only hide the axis.
          const path = new Path2D();
          let open = false;
          buckets[name].forEach((number, i) => {
            const height = y(number / buckets.seconds), from = this.x(i * buckets.width);
            const wanted = position === 0 || number > 0;
            if (wanted && !open) path.moveTo(from, y(0));
            if (!wanted && open) path.lineTo(from, y(0));
            open = wanted;
            if (!wanted) return;
            path.lineTo(from, height);
            path.lineTo(this.x(Math.min((i + 1) * buckets.width, data.end)), height);
          });
          if (open) path.lineTo(this.x(data.end), y(0));
          ctx.fillStyle = ctx.strokeStyle = theme[name];
          ctx.globalAlpha = .14;
          ctx.fill(path);
          ctx.globalAlpha = 1;
          ctx.lineWidth = 1.5;
          ctx.stroke(path);
          ctx.lineWidth = 1;
        });
        // Outages are drawn last and have a minimum width, so that even the shortest one is visible.
        for (const [start, end, served] of [...data.service].sort((a, b) => b[2] - a[2])) {
          const from = this.x(start), to = this.x(end);
          ctx.globalAlpha = served ? .7 : 1;
          ctx.fillStyle = served ? '#009e73' : theme.info;
          ctx.fillRect(from, base + 10, Math.max(to - from, served ? 0 : 2), strip - 2);
          ctx.globalAlpha = 1;
          const left = Math.max(from, LEFT), right = Math.min(to, this.width - RIGHT);
          if (!served && right - left > 90) {
            ctx.fillStyle = '#fff';
            ctx.textAlign = 'center';
            ctx.fillText('not served', (left + right) / 2, base + 10 + strip / 2 - 1);
          }
        }
      });
      ctx.textAlign = 'right';
      ctx.fillStyle = theme.ink;
      if (data.service.length) ctx.fillText('served', LEFT - 8, base + 10 + strip / 2);
      this.base = base;
    },
    tip(px, py) {
      const time = view.start + (px - LEFT) / (this.width - LEFT - RIGHT) * (view.end - view.start);
      if (py > this.base + 8) {
        const near = 3 * (view.end - view.start) / (this.width - LEFT - RIGHT);
        const hit = data.service.find(([start, end, served]) => !served && time >= start - near && time < end + near)
          || data.service.find(([start, end]) => time >= start && time < end);
        return hit && `${hit[2] ? 'operations succeeded' : 'no operation succeeded'}\n${seconds(hit[0])} to ${seconds(hit[1])} (${length(hit[1] - hit[0])})`;
      }
      const { buckets } = data, i = Math.floor(time / buckets.width);
      if (!(i in buckets.ok)) return;
      return `${seconds(i * buckets.width)}, over ${length(buckets.width)}\n${grouped(buckets.ok[i])} ok, ${grouped(buckets.fail[i])} failed, ${grouped(buckets.info[i])} unknown`;
    },
  },
  roles: {
    height: 8 + AXIS + data.lanes.length * ROW,
    legend: [
      ...data.states.map((state, i) => ({ name: state.name, color: () => stateColor(i) })),
      ...(data.lanes.some(lane => lane.paused.length) ? [{ name: 'paused', color: () => data.paused }] : []),
    ],
    draw() {
      const { ctx } = this;
      data.lanes.forEach((lane, position) => {
        const y = this.top + 3 + position * ROW, height = ROW - 3;
        ctx.textAlign = 'right';
        ctx.fillStyle = theme.ink;
        ctx.fillText(lane.node, LEFT - 8, y + height / 2, LEFT - 10);
        clipped(this, () => {
          const short = lane.spans.filter(span => span[2] === 2 || span[2] === 3), long = lane.spans.filter(span => span[2] < 2 || span[2] > 3);
          for (const [start, end, state] of [...long, ...short]) {
            if (end < view.start || start > view.end) continue;
            ctx.fillStyle = stateColor(state);
            ctx.fillRect(this.x(start), y, Math.max(this.x(end) - this.x(start), 1), height);
          }
          for (const [start, end] of lane.paused) this.hatch(this.x(start), y, this.x(end) - this.x(start), height);
          this.terms(lane, y + height / 2);
        });
      });
    },
    hatch(x, y, width, height) {
      const { ctx } = this;
      ctx.save();
      ctx.beginPath();
      ctx.rect(x, y, Math.max(width, 1), height);
      ctx.clip();
      ctx.globalAlpha = .45;
      ctx.fillStyle = theme.paper;
      ctx.fillRect(x, y, width, height);
      ctx.globalAlpha = 1;
      ctx.strokeStyle = data.paused;
      ctx.lineWidth = 2;
      ctx.beginPath();
      for (let at = Math.max(x, 0) - height; at < Math.min(x + width, this.width); at += 6) { ctx.moveTo(at, y + height); ctx.lineTo(at + height, y); }
      ctx.stroke();
      ctx.strokeRect(x, y, width, height);
      ctx.restore();
      ctx.lineWidth = 1;
    },
    // Writes each term where a node enters it, if there is enough room.
    terms(lane, y) {
      const { ctx } = this;
      ctx.textAlign = 'left';
      let known = 0;
      for (const [start, end, state, term] of lane.spans) {
        const from = Math.max(this.x(start), LEFT), room = Math.min(this.x(end), this.width - RIGHT) - from;
        const leads = data.states[state].name === 'leader';
        if (!term || term === known && !leads || room < 0) continue;
        const text = leads && room > 56 ? 'term ' + term : String(term);
        if (ctx.measureText(text).width + 8 > room) continue;
        ctx.fillStyle = leads ? '#fff' : data.states[state].name === 'follower' ? theme.ink : '#1f252b';
        ctx.fillText(text, from + 4, y);
        known = term;
      }
    },
    tip(px, py) {
      const lane = data.lanes[Math.floor((py - this.top - 2) / ROW)];
      const time = view.start + (px - LEFT) / (this.width - LEFT - RIGHT) * (view.end - view.start);
      if (!lane) return;
      const [start, end, state, term] = lane.spans.find(span => time >= span[0] && time < span[1]) || [];
      if (state === undefined) return;
      const paused = lane.paused.some(span => time >= span[0] && time < span[1]) ? ', paused' : '';
      const name = data.states[state].name;
      return `${lane.node}: ${name}${!term ? '' : ` in term ${term}`}${paused}\n${seconds(start)} to ${seconds(end)} (${length(end - start)})`;
    },
  },
};

// Draws a data point. Failures are triangles and unknown outcomes are diamonds, so that they can be distinguished
// without colours.
function mark(ctx, outcome, x, y, side) {
  const r = side / 2;
  if (!outcome) return ctx.fillRect(x - r, y - r, side, side);
  ctx.beginPath();
  if (outcome === 2) { ctx.moveTo(x, y - r - 1); ctx.lineTo(x + r + 1, y); ctx.lineTo(x, y + r + 1); ctx.lineTo(x - r - 1, y); }
  else { ctx.moveTo(x, y - r - 1); ctx.lineTo(x + r + 1, y + r); ctx.lineTo(x - r - 1, y + r); }
  ctx.fill();
}
