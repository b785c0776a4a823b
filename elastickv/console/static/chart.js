// <time-chart>: lines over time. It draws with uPlot, in the colours of the style sheet.

import {clock} from "./format.js";

const axisFont = "12px system-ui, sans-serif";
const dark = matchMedia("(prefers-color-scheme: dark)");

class TimeChart extends HTMLElement {
  #data = null;
  #plot = null;
  #names = "";      // of the lines in the plot
  #resize = new ResizeObserver(() => this.#plot?.setSize(this.#size()));
  #colours = () => { this.#remove(); this.#show(); };

  connectedCallback() {
    this.#resize.observe(this);
    dark.addEventListener("change", this.#colours);
    this.#show();
  }

  disconnectedCallback() {
    this.#resize.disconnect();
    dark.removeEventListener("change", this.#colours);
    this.#remove();
  }

  /** `{times, lines: [{name, colour, values}], marks: [[time, text]], format, log}`. */
  set data(data) {
    this.#data = data;
    this.#show();
  }

  #remove() {
    this.#plot?.destroy();
    this.#plot = null;
  }

  #show() {
    if (!this.#data || !this.isConnected) return;   // before that, it has no style
    const {times, lines} = this.#data;
    const names = lines.map(({name}) => name).join();
    const columns = [times, ...lines.map(({values}) => values)];
    if (names !== this.#names) this.#remove();
    this.#names = names;
    if (this.#plot) this.#plot.setData(columns);
    else this.#plot = new uPlot(this.#options(this.#data), columns, this);
  }

  #size() {
    return {width: Math.max(this.clientWidth, 100), height: this.clientHeight || 200};
  }

  #colour(name) {
    return getComputedStyle(this).getPropertyValue(`--${name}`);
  }

  #options({lines, format, log}) {
    const axis = {stroke: this.#colour("soft"), font: axisFont, ticks: {show: false}};
    // With a logarithmic scale, only powers of ten have a line and a text.
    const powers = (_, splits) => splits.map((value) => (Number.isInteger(+Math.log10(value).toFixed(6)) ? value : null));
    const filter = log ? {filter: powers} : {};
    const range = log
      ? (_, low, high) => [10 ** Math.floor(Math.log10(low || 1e-4)), 10 ** Math.ceil(Math.log10(high || 1))]
      : (_, low, high) => [0, Math.max(high * 1.1, 1)];
    return {
      ...this.#size(),
      legend: {show: false},
      padding: [18, 30, 0, 0],
      cursor: {y: false, sync: {key: "time"}, drag: {x: false, y: false}, points: {size: 7}},
      scales: {x: {time: true}, y: {distr: log ? 3 : 1, range}},
      axes: [
        {...axis, grid: {show: false}, incrs: [10, 15, 20, 30, 60, 120, 180], space: 62, gap: 10, size: 30,
          values: (_, splits, __, ___, step) => splits.map((time) => clock(time).slice(0, step < 60 ? 8 : 5))},
        {...axis, ...filter, grid: {stroke: this.#colour("grid"), width: 1, ...filter}, size: 58, space: 32,
          values: (_, splits) => splits.map((value) => (value === null ? "" : format(value)))},
      ],
      series: [{}, ...lines.map(({name, colour}) =>
        ({label: name, stroke: this.#colour(colour), width: 1.75, points: {show: false}, spanGaps: false}))],
      hooks: {
        draw: [(plot) => this.#drawMarks(plot)],
        setCursor: [({cursor}) => this.dispatchEvent(new CustomEvent("point", {detail: cursor.idx ?? null}))],
      },
    };
  }

  #drawMarks(plot) {
    const {ctx, bbox} = plot;
    const scale = devicePixelRatio;
    ctx.save();
    ctx.strokeStyle = ctx.fillStyle = this.#colour("soft");
    ctx.font = `${11 * scale}px system-ui, sans-serif`;
    ctx.textAlign = "center";
    ctx.setLineDash([4 * scale, 3 * scale]);
    for (const [time, text] of this.#data.marks) {
      const x = plot.valToPos(time, "x", true);
      if (x < bbox.left || x > bbox.left + bbox.width) continue;
      ctx.beginPath();
      ctx.moveTo(x, bbox.top);
      ctx.lineTo(x, bbox.top + bbox.height);
      ctx.stroke();
      ctx.fillText(text, Math.min(x, bbox.left + bbox.width - 30 * scale), bbox.top - 5 * scale);
    }
    ctx.restore();
  }
}

customElements.define("time-chart", TimeChart);
