// The controls of a page: values at the pointer, switches for series, downloads, copying, and links into folded parts. Without
// this script, the page can still be read. Names from a recording only ever become `textContent`.
addEventListener("DOMContentLoaded", () => {
  // A curve has a value at the pointer if one of its points is this near, in thousandths of the panel's width.
  const SAME_PLACE = 7;
  // How far the pointer may be from a panel, or from a bar or a dot, in pixels.
  const REACH = 14;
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

  const ofLines = (lines, zone, x) => {
    const place = ((x - zone.left) / zone.width) * 1000;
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
      rule: anchor[0],
    };
  };

  const ofSpots = (spots, zone, x, y) => {
    const away = ({ corners: [[left, top], [right, bottom]] }) => distance(x, y, {
      left: zone.left + (left * zone.width) / 1000,
      top: zone.top + (top * zone.height) / 1000,
      width: ((right - left) * zone.width) / 1000,
      height: ((bottom - top) * zone.height) / 1000,
    });
    // Later spots are drawn over earlier ones.
    const spot = least([...spots].reverse(), away);
    if (!spot || away(spot) > REACH) return;
    return { title: spot.title, rows: spot.values.map((row, index) => [index ? undefined : spot.ink, ...row]), dots: [] };
  };

  const point = (figure, svg, readings, hidden, event) => {
    clear();
    if (event.target.closest("[data-ink]")) return;
    const [frame, picture] = [figure, svg].map((element) => element.getBoundingClientRect());
    const [originX, originY] = [frame.left + figure.clientLeft, frame.top + figure.clientTop];
    const [x, y, scale] = [event.clientX - originX, event.clientY - originY, picture.width / svg.viewBox.baseVal.width];
    const zones = JSON.parse(svg.dataset.zones).map(([left, top, width, height], index) => ({
      left: picture.left - originX + left * scale,
      top: picture.top - originY + top * scale,
      width: width * scale,
      height: height * scale,
      ...readings[index],
    }));
    const zone = least(zones, (zone) => distance(x, y, zone));
    if (!zone || distance(x, y, zone) > REACH) return;
    const visible = (items) => items.filter(({ ink }) => !hidden.has(ink));
    const found = ofSpots(visible(zone.spots), zone, x, y) ?? ofLines(visible(zone.lines), zone, x);
    if (!found) return;
    const put = (className, left, top, ...children) => {
      const element = make("div", { className }, ...children);
      Object.assign(element.style, { left: `${left}px`, top: `${top}px` });
      shown.push(figure.appendChild(element));
      return element;
    };
    const across = (at) => zone.left + (at * zone.width) / 1000;
    if (found.rule !== undefined) put("rule", across(found.rule), zone.top).style.height = `${zone.height}px`;
    found.dots.forEach(([at, down]) => put("dot", across(at), zone.top + (down * zone.height) / 1000));
    const cells = found.rows.flatMap(([ink, name, value]) => [swatch(svg, ink), make("span", {}, name), make("b", {}, value)]);
    const tip = put("tip", 0, 0, make("div", {}, found.title), ...cells);
    const beside = x + 16 + tip.offsetWidth < frame.width ? x + 16 : x - 16 - tip.offsetWidth;
    // A finger would cover a tip at its side.
    const isAbove = event.pointerType === "touch" || beside < 0;
    const left = isAbove ? Math.min(x - tip.offsetWidth / 2, frame.width - tip.offsetWidth - 4) : beside;
    tip.style.left = `${Math.max(left, 2)}px`;
    tip.style.top = `${Math.max(y - (isAbove ? tip.offsetHeight + 28 : tip.offsetHeight / 2), -frame.top)}px`;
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
    let readings;
    for (const svg of all(figure, ":scope > svg")) {
      const show = (event) => point(figure, svg, (readings ??= JSON.parse(figure.querySelector("metadata").textContent)), hidden, event);
      svg.addEventListener("pointermove", show);
      svg.addEventListener("pointerdown", show);
      svg.addEventListener("pointercancel", clear);
      svg.addEventListener("pointerleave", (event) => event.pointerType === "touch" || clear());
    }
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
