// The controls of a page: values at the pointer, switches for series, zoom, downloads, copying, and links into folded parts. Without
// this script, the page can still be read. Names from a recording only ever become `textContent`.
addEventListener("DOMContentLoaded", () => {
  // A curve has a value at the pointer if one of its points is this near, in thousandths of the panel's width.
  const SAME_PLACE = 7;
  // How far the pointer may be from a panel, or from a bar or a dot, in pixels.
  const REACH = 14;
  // A shorter drag, in pixels, is a click.
  const DRAG_MIN = 6;
  const PNG_SCALE = 2;
  // The width of a common phone, and what the margins of the page and of a card take of it, in pixels.
  const [PHONE, MARGINS] = [390, 38];

  const all = (root, selector) => [...root.querySelectorAll(selector)];
  const make = (tag, properties, ...children) => {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  };
  const least = (items, measure) => items.reduce((best, item) => (best === undefined || measure(item) < measure(best) ? item : best), undefined);
  const distance = (x, y, { left, top, width, height }) =>
    Math.hypot(Math.max(left - x, 0, x - left - width), Math.max(top - y, 0, y - top - height));

  const shown = [];
  const clear = () => shown.splice(0).forEach((element) => element.remove());

  // The style sheet replaces the colours of SVG shapes in a dark theme.
  const swatch = (svg, ink) => {
    const [picture, square] = ["svg", "rect"].map((tag) => document.createElementNS(svg.namespaceURI, tag));
    for (const element of [picture, square]) ["width", "height"].forEach((side) => element.setAttribute(side, 9));
    square.setAttribute("fill", ink ?? "none");
    picture.append(square);
    return picture;
  };

  const across = (zone, at) => zone.left + axes.shownAt(zone, at / 1000) * zone.width;
  const down = (zone, at) => zone.top + zone.height * (1 - (1 - at / 1000) * zone.stretch);
  const isWithin = (zone, x) => x >= zone.left - 1 && x <= zone.left + zone.width + 1;

  const ofLines = (lines, zone, x) => {
    const place = axes.placeShown(zone, (x - zone.left) / zone.width) * 1000;
    const nearest = (points, to) => least(points, ([at]) => Math.abs(at - to));
    const anchor = nearest(lines.flatMap((line) => line.points), place);
    if (!anchor) return;
    const found = lines.map((line) => ({ line, point: nearest(line.points, anchor[0]) }))
      .filter(({ point }) => point && Math.abs(point[0] - anchor[0]) <= SAME_PLACE)
      .sort((a, b) => a.point[1] - b.point[1]);
    return {
      title: anchor[2],
      rows: found.map(({ line, point }) => [line.ink, line.name, point[3]]),
      dots: found.map(({ point }) => point),
      rule: across(zone, anchor[0]),
    };
  };

  const ofSpots = (spots, zone, x, y) => {
    const away = ({ corners: [[left, top], [right, bottom]] }) => distance(x, y, {
      left: across(zone, left),
      top: down(zone, top),
      width: across(zone, right) - across(zone, left),
      height: down(zone, bottom) - down(zone, top),
    });
    // Later spots are drawn over earlier ones.
    const spot = least([...spots].reverse(), away);
    if (!spot || away(spot) > REACH) return;
    return { title: spot.title, rows: spot.values.map((row, index) => [index ? undefined : spot.ink, ...row]), dots: [] };
  };

  const views = [];
  const timedViews = () => views.filter(({ zones }) => zones.some((zone) => zone.time));

  // The zones of a view and the pointer, in pixels from the corner of its figure.
  const measure = ({ figure, svg, zones }, { clientX, clientY }) => {
    const [frame, picture] = [figure, svg].map((element) => element.getBoundingClientRect());
    const [originX, originY] = [frame.left + figure.clientLeft, frame.top + figure.clientTop];
    const scale = picture.width / svg.viewBox.baseVal.width;
    const [x, y] = [clientX - originX, clientY - originY];
    const inPixels = zones.map((zone) => ({
      ...zone,
      left: picture.left - originX + zone.left * scale,
      top: picture.top - originY + zone.top * scale,
      width: zone.width * scale,
      height: zone.height * scale,
    }));
    const near = inPixels.filter((zone) => distance(x, y, zone) <= REACH);
    return { frame, x, y, zones: inPixels, zone: least(near, (zone) => distance(x, y, zone)) };
  };

  const put = (figure, className, box, ...children) => {
    const element = make("div", { className }, ...children);
    Object.entries(box).forEach(([name, pixels]) => (element.style[name] = `${pixels}px`));
    shown.push(figure.appendChild(element));
    return element;
  };

  const momentAt = (zone, x) => axes.momentAt(zone.time, axes.placeShown(zone, Math.min(Math.max((x - zone.left) / zone.width, 0), 1)));

  const shareCursor = (source, x) => {
    const moment = momentAt(source, x);
    for (const [{ figure }, { zones }] of timedViews().map((view) => [view, measure(view, {})])) {
      for (const zone of zones.filter(({ time, width }) => width > 0 && time?.clock === source.time.clock)) {
        const left = across(zone, axes.placeOf(zone.time, moment) * 1000);
        if (isWithin(zone, left)) put(figure, "rule", { left, top: zone.top, height: zone.height });
      }
    }
  };

  const point = (view, event) => {
    clear();
    const { figure, svg, hidden } = view;
    const { frame, x, y, zone } = measure(view, event);
    if (!zone || event.target.closest("[data-ink]")) return;
    const visible = (items) => items.filter(({ ink }) => !hidden.has(ink));
    const found = ofSpots(visible(zone.spots), zone, x, y) ?? ofLines(visible(zone.lines), zone, x);
    if (zone.time) shareCursor(zone, x);
    else if (found?.rule !== undefined) put(figure, "rule", { left: found.rule, top: zone.top, height: zone.height });
    if (!found) return;
    const dots = found.dots.map(([at, height]) => ({ left: across(zone, at), top: down(zone, height) }));
    dots.filter(({ left }) => isWithin(zone, left)).forEach((dot) => put(figure, "dot", dot));
    const times = zone.time ? axes.times(zone, hidden, (x - zone.left) / zone.width, REACH / 2 / zone.width) : [];
    const cells = [...found.rows, ...times].flatMap(([ink, name, value]) => [swatch(svg, ink), make("span", {}, name), make("b", {}, value)]);
    const tip = put(figure, "tip", { left: 0, top: 0 }, make("div", {}, found.title), ...cells);
    const beside = x + 16 + tip.offsetWidth < frame.width ? x + 16 : x - 16 - tip.offsetWidth;
    // A finger would cover a tip at its side.
    const isAbove = event.pointerType === "touch" || beside < 0;
    const left = isAbove ? Math.min(x - tip.offsetWidth / 2, frame.width - tip.offsetWidth - 4) : beside;
    tip.style.left = `${Math.max(left, 2)}px`;
    tip.style.top = `${Math.max(y - (isAbove ? tip.offsetHeight + 28 : tip.offsetHeight / 2), -frame.top)}px`;
  };

  const changeTime = (change) => {
    change();
    clear();
    for (const view of timedViews()) {
      axes.redraw(view);
      view.figure.classList.toggle("zoomed", view.zones.some(({ time }) => axes.ranges.has(time?.clock)));
    }
    all(document, ".time select").forEach((select) => (select.value = axes.settings.timeZone));
  };
  const showAll = () => changeTime(() => axes.ranges.clear());

  const follow = (view) => {
    let start;
    const dragged = (event) => {
      const { x } = measure(view, event);
      if (start?.zone?.time && Math.abs(x - start.x) >= DRAG_MIN) return [Math.min(x, start.x), Math.max(x, start.x)];
    };
    view.svg.addEventListener("pointerdown", (event) => {
      point(view, event);
      if (event.button !== 0 || event.target.closest("[data-ink]")) return;
      start = measure(view, event);
      view.svg.setPointerCapture(event.pointerId);
    });
    view.svg.addEventListener("pointermove", (event) => {
      point(view, event);
      const [left, right] = dragged(event) ?? [];
      if (right > left) put(view.figure, "selection", { left, top: start.zone.top, width: right - left, height: start.zone.height });
    });
    view.svg.addEventListener("pointerup", (event) => {
      const moments = dragged(event)?.map((x) => momentAt(start.zone, x));
      if (moments) changeTime(() => axes.ranges.set(start.zone.time.clock, moments));
    });
    view.svg.addEventListener("lostpointercapture", () => (start = undefined));
    view.svg.addEventListener("dblclick", (event) => axes.ranges.has(measure(view, event).zone?.time?.clock) && showAll());
    view.svg.addEventListener("pointercancel", clear);
    view.svg.addEventListener("pointerleave", (event) => event.pointerType === "touch" || clear());
  };

  const timeControls = (readings) => {
    const choices = [["", "Time under load"], ["UTC", "Time of day, UTC"], ["local", "Time of day, local"]];
    const select = make("select", { ariaLabel: "Time axis", onchange: () => changeTime(() => (axes.settings.timeZone = select.value)) },
      ...choices.map(([value, name]) => make("option", { value }, name)));
    select.hidden = !readings.some(({ time }) => time?.runs.length);
    return make("div", { className: "time" }, make("span", {}, "Drag to zoom"), make("button", { onclick: showAll }, "Reset zoom"), select);
  };

  // A colour means one thing, so it is all that a series needs as a name.
  const toggle = (figure, hidden, ink) => {
    const wasHidden = hidden.delete(ink);
    if (!wasHidden) hidden.add(ink);
    for (const shape of all(figure, `[fill="${ink}"],[stroke="${ink}"]`)) {
      if (!shape.closest("[data-ink]") && shape.tagName !== "text") shape.style.display = wasHidden ? "" : "none";
    }
    for (const name of all(figure, `[data-ink="${ink}"]`)) {
      name.setAttribute("aria-pressed", wasHidden);
      name.setAttribute("opacity", wasHidden ? 1 : 0.35);
    }
    views.filter((view) => view.figure === figure).forEach(axes.redraw);
  };

  const save = (name, blob) => {
    const link = make("a", { download: name, href: URL.createObjectURL(blob) });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  };

  // A download has the heading and the wide layout, without the hidden series.
  const asSvg = (figure) => {
    const layout = new XMLSerializer().serializeToString(figure.querySelector(".wide"));
    return new Blob([figure.dataset.head, layout, "</svg>"], { type: "image/svg+xml" });
  };

  const asPng = async (figure) => {
    const image = make("img", { src: URL.createObjectURL(asSvg(figure)) });
    await image.decode();
    const canvas = make("canvas", { width: image.width * PNG_SCALE, height: image.height * PNG_SCALE });
    canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
    URL.revokeObjectURL(image.src);
    return new Promise((done) => canvas.toBlob(done));
  };

  for (const figure of all(document, "figure:has(metadata)")) {
    const hidden = new Set();
    const readings = JSON.parse(figure.querySelector("metadata").textContent);
    const own = all(figure, ":scope > svg").map((svg) => axes.viewOf(figure, svg, readings, hidden));
    own.forEach(follow);
    views.push(...own);
    if (readings.some(({ time }) => time)) own.at(-1).svg.after(timeControls(readings));
    for (const name of all(figure, "[data-ink]")) {
      Object.entries({ role: "button", tabindex: 0, "aria-pressed": true }).forEach((pair) => name.setAttribute(...pair));
      name.addEventListener("click", () => toggle(figure, hidden, name.dataset.ink));
      name.addEventListener("keydown", (event) => {
        if (event.key !== "Enter" && event.key !== " ") return;
        event.preventDefault();
        toggle(figure, hidden, name.dataset.ink);
      });
    }
    const button = (format, picture) => make("button", {
      title: `Download this plot as ${format}`,
      onclick: async () => save(`${figure.id}.${format.toLowerCase()}`, await picture(figure)),
    }, format);
    figure.append(make("div", { className: "tools" }, button("SVG", asSvg), button("PNG", asPng)));
  }
  addEventListener("pointerdown", clear, true);
  addEventListener("resize", clear);

  // The edge of a scrolling table cuts figures, which then read as other numbers. So on a phone, each row of a wide table
  // becomes a block. Copies are measured, because folded tables have no width.
  const tables = all(document, "table");
  const gauge = document.body.appendChild(make("div", { className: "gauge" }, ...tables.map((table) => table.cloneNode(true))));
  const tooWide = tables.filter((_, index) => gauge.children[index].offsetWidth > Math.min(document.documentElement.clientWidth, PHONE) - MARGINS);
  gauge.remove();
  for (const table of tooWide) {
    const titles = all(table, "thead th").map((title) => title.textContent);
    table.classList.add("stacked");
    table.dataset.title = titles[0];
    // Only the first row of a group has the first column.
    for (const cell of all(table, "td")) cell.dataset.title = titles.at(cell.cellIndex - cell.parentNode.cells.length);
  }

  // Browsers offer `navigator.clipboard` only to some addresses, and not to a CI server on plain HTTP.
  const copy = async (text) => {
    try {
      await navigator.clipboard.writeText(text);
      return true;
    } catch {
      const field = document.body.appendChild(make("textarea", { value: text, style: "position:fixed;top:0;opacity:0" }));
      field.select();
      const isCopied = document.execCommand("copy");
      field.remove();
      return isCopied;
    }
  };
  const header = document.querySelector("header");
  const COPY = "Copy as Markdown";
  const copier = make("button", {
    className: "copy",
    title: "Copy the answer and its table, for a chat or a pull request",
    ariaLive: "polite",
    onclick: async () => {
      copier.textContent = (await copy(header.dataset.markdown)) ? "Copied" : "Copying is blocked";
      setTimeout(() => (copier.textContent = COPY), 2000);
    },
  }, COPY);
  header.prepend(copier);

  const reveal = (hash) => {
    const target = document.getElementById(hash.slice(1));
    const fold = target?.closest("details");
    if (fold) fold.open = true;
    (fold ?? target)?.scrollIntoView();
  };
  addEventListener("hashchange", () => reveal(location.hash));
  // A second click on a link changes no address, but its target may have been folded since.
  addEventListener("click", ({ target }) => target.hash === location.hash && setTimeout(reveal, 0, target.hash));
  reveal(location.hash);

  const folds = all(document, ".fold");
  const isAllOpen = () => folds.every((fold) => fold.open);
  const unfold = (open) => folds.forEach((fold) => (fold.open = open));
  const opener = make("button", { onclick: () => unfold(!isAllOpen()) }, "Unfold all");
  folds.forEach((fold) => fold.addEventListener("toggle", () => (opener.textContent = isAllOpen() ? "Fold all" : "Unfold all")));
  if (folds.length > 0) document.querySelector("nav")?.append(opener);
  addEventListener("beforeprint", () => unfold(true));
});
