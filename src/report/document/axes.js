// Changes the axes of finished plots: the part of the time that they show, its labels, and the height that their visible series need.
// It moves the shapes of the SVG, whose units are tenths of a pixel. `src/plot/time_scale.rs` describes `zone.time`.
const axes = (() => {
  // Markers and rings are smaller than this. They are moved, but not stretched.
  const MARKER = 180;
  const TICK_ROOM = 900;
  const STEPS_S = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400];

  // For each clock, the first and the last moment that is shown. A moment is the index of a phase, and the seconds since its start.
  const ranges = new Map();
  // `timeZone` is "UTC", "local", or empty for the time under load.
  const settings = { timeZone: "" };
  let clips = 0;

  const placeOf = ({ phases, end }, [phase, seconds]) => (phase < phases.length ? (phases[phase][0] + Math.min(seconds, phases[phase][1])) / end : 1);
  const momentAt = ({ phases, end }, place) => {
    const phase = Math.max(phases.findLastIndex(([from]) => from <= place * end), 0);
    return [phase, Math.min(Math.max(place * end - phases[phase][0], 0), phases[phase][1])];
  };
  // A place is a share of a zone's whole axis, and these convert it to a share of what is shown, and back.
  const shownAt = ({ span: [from, to] }, place) => (place - from) / (to - from);
  const placeShown = ({ span: [from, to] }, share) => from + share * (to - from);

  // Seconds since the start of the recording, if the run has reached this moment.
  const secondsOf = (run, [phase, seconds]) => {
    const [start, length, drawn] = run.phases[phase] ?? [];
    return seconds <= drawn + 1e-6 ? start + (seconds * length) / drawn : undefined;
  };
  const epochOf = (time) => Date.parse(time.started_at) / 1000;
  const runsOf = ({ time }, hidden) => (epochOf(time) ? time.runs.filter(({ ink }) => !hidden.has(ink)) : []);
  const inZone = (options) => ({ timeZone: settings.timeZone === "local" ? undefined : "UTC", ...options });
  const timeOfDay = (epoch, digits, timeZoneName) => new Date(Math.round(epoch * 1000)).toLocaleTimeString("en-GB",
    inZone({ hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: digits || undefined, timeZoneName }));
  const elapsed = (seconds, digits) => {
    if (seconds < 600) return `${seconds.toFixed(digits)} s`;
    return Math.floor(seconds / 3600) + new Date(Math.round(seconds * 1000)).toISOString().slice(13, digits ? 20 + digits : 19);
  };

  // Rows for the pointer at a share of a zone: the stalls within `reach`, and each run's time of day.
  const times = (zone, hidden, share, reach) => runsOf(zone, hidden).flatMap((run) => {
    const [before, now, after] = [-reach, 0, reach].map((offset) => secondsOf(run, momentAt(zone.time, placeShown(zone, share + offset))));
    const row = (name, seconds) => [run.ink, name, timeOfDay(epochOf(zone.time) + seconds, 3, "short")];
    const stalls = run.stalls.filter(([from, to]) => from <= (after ?? now) && to >= (before ?? now)).slice(0, 3);
    const clock = settings.timeZone && now >= 0 ? [row(run.name || "time of day", now)] : [];
    return [...clock, ...stalls.map(([from, , text]) => row(`${text} from`, from))];
  });

  // Each tick as a share of the zone, and its label.
  const timeTicks = (zone, run) => {
    const { time, span } = zone;
    const least = ((span[1] - span[0]) * time.end * TICK_ROOM) / zone.width;
    const step = STEPS_S.find((step) => step >= least) ?? Math.ceil(least / 86400) * 86400;
    const digits = Math.max(Math.ceil(-Math.log10(step)), 0);
    const ticks = [];
    time.phases.forEach(([from, onAxis, before], phase) => {
      const [offset, length, drawn] = run ? run.phases[phase] ?? [] : [before, onAxis, onAxis];
      const start = offset + (run ? epochOf(time) : 0);
      const [first, last] = span.map((place) => start + ((place * time.end - from) * length) / drawn);
      for (let count = Math.ceil(Math.max(first, start) / step); count * step <= Math.min(last, start + length); count++) {
        const share = shownAt(zone, (from + ((count * step - start) * drawn) / length) / time.end);
        if (ticks.length && (share - ticks.at(-1)[0]) * zone.width < 0.85 * TICK_ROOM) continue;
        ticks.push([share, (run ? timeOfDay : elapsed)(count * step, digits)]);
      }
    });
    return ticks;
  };

  const pointsOf = (element) => {
    if (element.points) return element.getAttribute("points").trim().split(" ").map((pair) => pair.split(",").map(Number));
    const [x, y, width, height] = ["x", "y", "width", "height"].map((name) => Number(element.getAttribute(name)));
    return [[x, y], [x + width, y + height]];
  };
  const attributesOf = (element, points) => {
    if (element.points) return { points: points.join(" ") };
    const [[x, y], [right, bottom]] = points;
    return element.tagName === "text" ? { x, y } : { x, y, width: right - x, height: bottom - y };
  };

  // Gives each shape to its nearest zone, with its kind. Legends and names of rows have none.
  const sortShapes = ({ svg, zones }) => {
    zones.forEach((zone) => (zone.shapes = []));
    for (const element of svg.querySelectorAll(":scope > :is(polyline, polygon, rect, text)")) {
      const points = pointsOf(element);
      const [[left, right], [top, bottom]] = [0, 1].map((axis) => [Math.min, Math.max].map((end) => end(...points.map((point) => point[axis]))));
      const [x, y] = [(left + right) / 2, (top + bottom) / 2];
      const role = element.getAttribute("class");
      const away = (zone) => Math.hypot(Math.max(zone.left - x, 0, x - zone.left - zone.width), Math.max(zone.top - bottom, 0, top - zone.top - zone.height));
      const candidates = role === "timed" ? zones.filter((zone) => zone.top > y) : zones;
      const zone = candidates.reduce((best, other) => (away(other) < away(best) ? other : best), candidates[0] ?? zones[0]);
      let kind = role ?? (away(zone) < 2 ? "data" : undefined);
      if (role === "tick") kind = element.getAttribute("text-anchor") === "end" ? "yTick" : "xTick";
      if (role === "grid") kind = left === right ? "xGrid" : "yGrid";
      const isRigid = element.tagName === "text" || (points.length > 2 && right - left < MARKER && bottom - top < MARKER
        && (element.tagName === "polygon" ? !element.hasAttribute("opacity") : String(points[0]) === String(points.at(-1))));
      const isBand = points.length === 2 && bottom - top >= zone.height - 2;
      zone.shapes.push({ element, points, x, y, kind, isRigid, isBand });
    }
  };

  const shapesOf = (zone, kind) => zone.shapes.filter((shape) => shape.kind === kind);
  // Panels without labels use the vertical axis of the one at their left.
  const labelled = (zones, zone) => zones.findLast((other) => other.top === zone.top && other.left <= zone.left && shapesOf(other, "yTick").length);
  const fitOf = ({ zones, hidden }, zone) => {
    const leader = labelled(zones, zone);
    const lines = zones.filter((other) => leader && labelled(zones, other) === leader).flatMap((other) => other.lines).filter((line) => line.points.length);
    const visible = lines.filter(({ ink }) => !hidden.has(ink)).map(({ fit }) => fit ?? { top: 1 });
    const [highest] = visible.sort((a, b) => b.top - a.top);
    return visible.length < lines.length && highest?.top > 0 && highest.top < 1 ? highest : undefined;
  };

  const redrawZone = (view, zone) => {
    const set = (element, attributes) => Object.entries(attributes).forEach(([name, value]) => {
      const old = element.getAttribute(name);
      view.undo.push(() => (old === null ? element.removeAttribute(name) : element.setAttribute(name, old)));
      element.setAttribute(name, value);
    });
    const add = (beside, element, attributes) => {
      Object.entries(attributes).forEach((pair) => element.setAttribute(...pair));
      beside.before(element);
      view.undo.push(() => element.remove());
      return element;
    };
    // Replaces the shapes of a kind by copies of the first one, at other coordinates on one axis.
    const replace = (kind, axis, ticks) => shapesOf(zone, kind).forEach(({ element, points }, index) => {
      for (const [at, label] of index ? [] : ticks) {
        const copy = add(element, element.cloneNode(), attributesOf(element, points.map((point) => point.with(axis, at))));
        if (element.tagName === "text") copy.textContent = label;
      }
      set(element, { display: "none" });
    });
    const clip = (y, height) => {
      const [path, box] = ["clipPath", "rect"].map((tag) => document.createElementNS(view.svg.namespaceURI, tag));
      add(view.svg.firstChild, path, { id: `clip-${++clips}` }).append(add(path, box, { x: zone.left, y, width: zone.width, height }));
      return `url(#${path.id})`;
    };

    const range = ranges.get(zone.time?.clock)?.map((moment) => placeOf(zone.time, moment));
    const isZoomed = range?.[1] > range?.[0];
    const fit = fitOf(view, zone);
    zone.span = isZoomed ? range : [0, 1];
    zone.stretch = 1 / (fit?.top ?? 1);
    const bottom = zone.top + zone.height;
    const [run] = zone.time && settings.timeZone ? runsOf(zone, view.hidden) : [];
    if (isZoomed || run) {
      const ticks = timeTicks(zone, run).map(([share, label]) => [zone.left + share * zone.width, label]);
      replace("xGrid", 0, ticks);
      replace("xTick", 0, ticks.filter(([x]) => x < zone.left + zone.width - TICK_ROOM / 3));
      const [name] = shapesOf(zone, "axis");
      const date = run && new Date((epochOf(zone.time) + run.phases[0]?.[0]) * 1000).toLocaleDateString("sv", inZone({ timeZoneName: "short" }));
      const isAlone = view.zones.every((other) => other.time?.runs[0]?.name === zone.time.runs[0]?.name);
      const whose = run?.name && (isAlone ? `, of ${run.name}` : ", of each panel's first run");
      if (name) replace("axis", 0, [[name.x, run ? `time of day (${date})${whose}` : name.element.textContent.replace(/ \(.*/, "")]]);
    }
    if (fit) {
      const ticks = fit.ticks.map(([height, label]) => [bottom - height * zone.stretch * zone.height, label]);
      ["yGrid", "yTick"].forEach((kind) => replace(kind, 1, ticks));
    }
    if (!isZoomed && !fit) return;
    const [inside, column] = [clip(zone.top - 20, zone.height + 40), clip(0, view.svg.viewBox.baseVal.height)];
    for (const { element, points, x, y, kind, isRigid, isBand } of [...shapesOf(zone, "data"), ...shapesOf(zone, "timed")]) {
      const stretch = isBand || kind === "timed" ? 1 : zone.stretch;
      const moved = ([x, y]) => [zone.left + shownAt(zone, (x - zone.left) / zone.width) * zone.width, bottom - (bottom - y) * stretch];
      if (isRigid) {
        const [toX, toY] = moved([x, y]);
        const isOutside = toX < zone.left - 2 || toX > zone.left + zone.width + 2 || (stretch > 1 && toY < zone.top);
        set(element, isOutside ? { display: "none" } : { transform: `translate(${toX - x} ${toY - y})` });
      } else {
        set(element, { ...attributesOf(element, points.map(moved)), "clip-path": isBand ? column : inside });
      }
    }
  };

  // A view is one layout of a plot. `hidden` has the colours of its hidden series.
  const viewOf = (figure, svg, readings, hidden) => {
    const zones = JSON.parse(svg.dataset.zones).map(([left, top, width, height], index) => ({ left, top, width, height, span: [0, 1], stretch: 1, ...readings[index] }));
    return { figure, svg, zones, hidden, undo: [] };
  };
  const redraw = (view) => {
    view.undo.splice(0).reverse().forEach((undo) => undo());
    if (view.zones.some((zone) => !zone.shapes)) sortShapes(view);
    view.zones.forEach((zone) => redrawZone(view, zone));
  };

  return { ranges, settings, viewOf, redraw, placeOf, momentAt, shownAt, placeShown, times };
})();
