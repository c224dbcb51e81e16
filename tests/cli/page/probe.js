// What the tests ask about a page.
window.probe = {
  all: (selector, root = document) => [...root.querySelectorAll(selector)],
  picture: (id) => document.getElementById(id).querySelector(innerWidth < 720 ? ".narrow" : ".wide"),
  tip: () => probe.all(".tip > :not(svg)").map((cell) => cell.textContent),

  // Scrolls to the last values of a plot, and returns their place in the window.
  aim(id) {
    const svg = probe.picture(id);
    const zones = JSON.parse(document.getElementById(id).querySelector("metadata").textContent);
    const index = zones.findLastIndex(({ lines, spots }) => spots.length || lines.some((line) => line.points.length));
    const { lines, spots } = zones[index];
    const corners = spots.at(-1)?.corners;
    const [x, y] = corners ? [0, 1].map((axis) => (corners[0][axis] + corners[1][axis]) / 2) : [lines.flatMap((line) => line.points).at(-1)[0], 500];
    const [left, top, width, height] = JSON.parse(svg.dataset.zones)[index];
    const place = () => new DOMPoint(left + (width * x) / 1000, top + (height * y) / 1000).matrixTransform(svg.getScreenCTM());
    scrollBy(0, place().y - 500);
    return [place().x, place().y];
  },

  // Scrolls to the first panel of a plot, and returns the place of a share of its width in the window.
  across(id, share) {
    const svg = probe.picture(id);
    svg.scrollIntoView({ block: "center" });
    const [[left, top, width, height]] = JSON.parse(svg.dataset.zones);
    const { x, y } = new DOMPoint(left + width * share, top + height / 2).matrixTransform(svg.getScreenCTM());
    return [x, y];
  },
  ticks: (id, anchor) => probe.all(`.tick[text-anchor=${anchor}]:not([display])`, probe.picture(id)).map((text) => text.textContent),

  // Texts may overlap by one pixel.
  flaws() {
    const overlap = (a, b) => a.left + 1 < b.right && b.left + 1 < a.right && a.top + 2 < b.bottom && b.top + 2 < a.bottom;
    const flaws = probe.all("figure").flatMap(({ id }) => {
      const svg = probe.picture(id);
      const [frame, scale] = [svg.getBoundingClientRect(), svg.getScreenCTM().a];
      const texts = probe.all("text", svg).map((text) => [text, text.getBoundingClientRect()]);
      return texts.flatMap(([text, box], place) => [
        ...texts.slice(place + 1).filter(([, other]) => overlap(box, other)).map(([other]) => `overlaps ${other.textContent}`),
        ...(box.left + 1 < frame.left || box.right - 1 > frame.right ? ["is cut"] : []),
        ...(text.getAttribute("font-size") * scale < 10 ? ["is too small"] : []),
      ].map((flaw) => `${id}: ${text.textContent} ${flaw}`));
    });
    if (document.documentElement.scrollWidth > innerWidth) flaws.push("the page scrolls sideways");
    const isCut = (frame) => innerWidth <= 390 && frame.scrollWidth > frame.clientWidth + 1;
    flaws.push(...probe.all(".scroll").filter(isCut).map((frame) => `a table is cut: ${frame.textContent}`));
    const lost = probe.all("a[href^='#']").filter((link) => probe.all(`[id="${link.hash.slice(1)}"]`).length !== 1);
    return [...flaws, ...lost.map((link) => `no single target for ${link.hash}`)];
  },
};
