// Links the fields of each message to its bytes, sorts tables and filters the index. Pages are complete without it.

const BYTES_PER_LINE = 16;
const HINT = "Point at a field or a byte. Click or use the arrow keys to select it.";

/**
 * A row of the tree.
 * @typedef {object} Field
 * @property {HTMLElement} item The row and its children.
 * @property {HTMLElement} row
 * @property {Field | undefined} parent
 * @property {number} buffer
 * @property {number} start
 * @property {number} length
 */

/**
 * A cell of the grid.
 * @typedef {object} Byte
 * @property {HTMLElement[]} elements Its digits and its character.
 * @property {number} buffer
 * @property {number} offset
 */

/**
 * @param {ParentNode} parent
 * @param {string} selector
 * @returns {HTMLElement[]}
 */
function all(parent, selector) {
  return [.../** @type {NodeListOf<HTMLElement>} */ (parent.querySelectorAll(selector))];
}

/**
 * @param {string} tag
 * @param {string} text
 * @param {string} [className]
 * @returns {HTMLElement}
 */
function create(tag, text, className) {
  return Object.assign(document.createElement(tag), { textContent: text }, className && { className });
}

/**
 * @param {Field} field
 * @param {Byte} byte
 * @returns {boolean}
 */
function contains(field, byte) {
  return field.buffer === byte.buffer && field.start <= byte.offset && byte.offset < field.start + field.length;
}

/** The tree and the bytes of one message. */
class Dissection {
  /** @type {Field[]} */
  fields = [];
  /** @type {Byte[]} */
  bytes = [];
  /** @type {Map<Element | null, Field>} */
  fieldOf = new Map();
  /** @type {Map<EventTarget | null, Byte>} */
  byteOf = new Map();
  /** @type {Map<string, HTMLElement[]>} The elements that have each class. */
  marked = new Map();
  /** @type {Field | undefined} */
  selected;
  /** @type {Byte | undefined} */
  cursor;

  /** @param {HTMLElement} root */
  constructor(root) {
    this.pane = all(root, ".bytes")[0];
    this.tree = all(root, ".tree > ul")[0];
    this.status = create("p", "", "status");
    this.pane.after(this.status);
    this.readFields();
    this.readBytes();
    this.describe(undefined, undefined);
    this.tree.parentElement?.classList.add("linked");
    Object.assign(this.tree, { tabIndex: 0, role: "tree", ariaLabel: "Fields" });
    Object.assign(this.pane, { role: "application", ariaLabel: "Bytes" });
    root.addEventListener("mouseover", (event) => this.hover(event));
    root.addEventListener("mouseleave", (event) => this.hover(event));
    root.addEventListener("click", (event) => this.click(event));
    this.tree.addEventListener("keydown", (event) => this.press(event, (key) => this.moveInTree(key)));
    this.pane.addEventListener("keydown", (event) => this.press(event, (key) => this.moveInBytes(key)));
  }

  readFields() {
    for (const item of all(this.tree, "li")) {
      const [buffer, start, length] = (item.dataset.span ?? "").split(",").map(Number);
      const row = /** @type {HTMLElement} */ (item.firstElementChild);
      const parent = this.fieldOf.get(item.parentElement?.parentElement ?? null);
      const field = { item, row, parent, buffer, start, length };
      this.fields.push(field);
      this.fieldOf.set(item, field);
      item.role = "treeitem";
      row.prepend(create("span", "", "toggle"));
      all(row, "a").forEach((link) => (link.tabIndex = -1));
      if (row.nextElementSibling) {
        row.nextElementSibling.role = "group";
        item.ariaExpanded = String(!row.nextElementSibling.querySelector(":scope > li > .bits"));
      }
    }
  }

  readBytes() {
    for (const line of all(this.pane, "[data-offset]")) {
      const [text] = all(line, "samp");
      const characters = [...(text.textContent ?? "")].map((character) => create("i", character));
      text.replaceChildren(...characters);
      const [buffer, start] = [line.parentElement?.dataset.buffer, line.dataset.offset].map(Number);
      all(line, "span > i").forEach((digits, column) => {
        const byte = { elements: [digits, characters[column]], buffer, offset: start + column };
        this.bytes.push(byte);
        byte.elements.forEach((element) => this.byteOf.set(element, byte));
      });
    }
  }

  /**
   * The innermost field of a byte. Faults, bits and derived values overlap the fields that they are about.
   * @param {Byte} byte
   * @returns {Field | undefined}
   */
  owner(byte) {
    return this.fields.filter((field) => contains(field, byte) && !field.row.matches(".fault, .bits, .derived")).pop();
  }

  /**
   * @param {Event} event
   * @returns {[Field | undefined, Byte | undefined]}
   */
  pointedAt(event) {
    const byte = this.byteOf.get(event.target);
    const row = /** @type {Element} */ (event.target).closest(".tree li > div");
    return [byte ? this.owner(byte) : this.fieldOf.get(row?.parentElement ?? null), byte];
  }

  /**
   * Moves a class to other elements.
   * @param {string} name
   * @param {HTMLElement[]} elements
   */
  mark(name, elements) {
    this.marked.get(name)?.forEach((element) => element.classList.remove(name));
    elements.forEach((element) => element.classList.add(name));
    this.marked.set(name, elements);
  }

  /**
   * @param {string} name
   * @param {Field | undefined} field
   * @returns {Byte | undefined} The first byte of the field that the grid has.
   */
  highlight(name, field) {
    const bytes = field ? this.bytes.filter((byte) => contains(field, byte)) : [];
    this.mark(name, field ? [field.row, ...bytes.flatMap((byte) => byte.elements)] : []);
    return bytes[0];
  }

  /**
   * Scrolls the grid, but not the page.
   * @param {Byte | undefined} byte
   */
  reveal(byte) {
    if (!byte) return;
    const [cell, pane] = [byte.elements[0], this.pane].map((element) => element.getBoundingClientRect());
    const top = pane.top + 2.5 * cell.height;
    if (cell.top < top || cell.bottom > pane.bottom) this.pane.scrollTop += cell.top - (top + pane.bottom) / 2;
  }

  /**
   * @param {Field | undefined} field
   * @param {Byte | undefined} byte
   */
  describe(field, byte) {
    if (!field) return this.status.replaceChildren(create("small", HINT));
    /** @type {(of: Field, selector: string) => string} */
    const text = (of, selector) => of.row.querySelector(selector)?.textContent ?? "";
    const path = [];
    for (let at = field.parent; at?.parent; at = at.parent) path.unshift(text(at, "b"));
    if (path.length > 2) path.splice(0, path.length - 2, "…");
    const place = byte ? `byte 0x${byte.offset.toString(16).padStart(4, "0")} of ` : "";
    this.status.replaceChildren(
      create("b", `${text(field, "b")} ${text(field, "i")} ${text(field, "code")}`),
      create("small", `${place}${text(field, "a")} ${path.join(" › ")}`),
    );
  }

  /** @param {Event} event */
  hover(event) {
    const [field, byte] = this.pointedAt(event);
    const first = this.highlight("hovered", field);
    if (!byte) this.reveal(first);
    this.describe(field ?? this.selected, byte);
  }

  /** @param {MouseEvent} event */
  click(event) {
    const [field, byte] = this.pointedAt(event);
    if (!field) return;
    const target = /** @type {Element} */ (event.target);
    if (target.matches("a") && (event.ctrlKey || event.metaKey || event.shiftKey)) return;
    event.preventDefault();
    if (target.matches(".toggle") && field.item.ariaExpanded) {
      field.item.ariaExpanded = String(field.item.ariaExpanded === "false");
    }
    this.select(field, byte);
    this.publish();
  }

  /**
   * @param {Field | undefined} field
   * @param {Byte} [byte] The byte that was chosen, if the field wasn't.
   */
  select(field, byte) {
    this.selected?.item.removeAttribute("aria-selected");
    this.selected = field;
    const first = this.highlight("selected", field);
    this.cursor = byte ?? first;
    this.mark("cursor", this.cursor?.elements ?? []);
    this.describe(field, byte);
    for (const widget of [this.tree, this.pane]) widget.setAttribute("aria-activedescendant", field?.item.id ?? "");
    if (!field) return;
    field.item.ariaSelected = "true";
    for (let at = field.parent; at; at = at.parent) at.item.ariaExpanded = "true";
    field.row.scrollIntoView({ block: "nearest" });
    this.reveal(this.cursor);
  }

  /** Puts the address of the selected field into the address bar. */
  publish() {
    history.replaceState(null, "", this.selected ? `#${this.selected.item.id}` : location.pathname);
  }

  /**
   * @param {KeyboardEvent} event
   * @param {(key: string) => boolean} move Returns whether it knows the key.
   */
  press(event, move) {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.key === "Escape") this.select(undefined);
    else if (event.key !== "Enter" && !move(event.key)) return;
    event.preventDefault();
    // Browsers limit how often the address may change, and keys repeat.
    if (!event.repeat) this.publish();
  }

  /**
   * @param {string} key
   * @returns {boolean}
   */
  moveInTree(key) {
    const visible = this.fields.filter((field) => field.row.offsetParent);
    const current = this.selected;
    const position = current ? visible.indexOf(current) : -1;
    const expanded = current?.item.ariaExpanded;
    if (current && expanded && key === (expanded === "true" ? "ArrowLeft" : "ArrowRight")) {
      current.item.ariaExpanded = String(key === "ArrowRight");
      return true;
    }
    const moves = new Map([
      ["ArrowDown", visible[position + 1]],
      ["ArrowUp", visible[position - 1]],
      ["ArrowLeft", current?.parent],
      ["ArrowRight", expanded ? visible[position + 1] : current],
      ["Home", visible[0]],
      ["End", visible.at(-1)],
    ]);
    if (moves.has(key)) this.select(moves.get(key) ?? current ?? visible[0]);
    return moves.has(key);
  }

  /**
   * @param {string} key
   * @returns {boolean}
   */
  moveInBytes(key) {
    const steps = new Map([
      ["ArrowLeft", -1],
      ["ArrowRight", 1],
      ["ArrowUp", -BYTES_PER_LINE],
      ["ArrowDown", BYTES_PER_LINE],
      ["Home", -Infinity],
      ["End", Infinity],
    ]);
    const step = steps.get(key);
    if (step === undefined || this.bytes.length === 0) return false;
    const position = this.cursor ? this.bytes.indexOf(this.cursor) + step : key === "End" ? step : 0;
    const byte = this.bytes[Math.max(0, Math.min(position, this.bytes.length - 1))];
    this.select(this.owner(byte), byte);
    return true;
  }
}

/** @type {Map<Element, Dissection>} */
const dissections = new Map();

/**
 * @param {Element} root
 * @returns {Dissection}
 */
function dissectionOf(root) {
  const known = dissections.get(root) ?? new Dissection(/** @type {HTMLElement} */ (root));
  dissections.set(root, known);
  return known;
}

/** Shows what the address names: an element by its id, or a field by its name, as in `#MinBytes`. */
function follow() {
  const name = location.hash.slice(1);
  if (!name) return;
  const target =
    document.getElementById(name) ??
    all(document, ".tree b").find((field) => plain(field.textContent ?? "") === plain(name))?.closest("li") ??
    // Examples with typical values have some empty arrays.
    all(document, ".schema span").find((line) => line.textContent?.includes(`"name": "${name}"`));
  if (!target) return;
  target.closest("details")?.setAttribute("open", "");
  const root = target.closest(".dissection");
  if (root) {
    const dissection = dissectionOf(root);
    dissection.select(dissection.fieldOf.get(target));
    dissection.tree.focus({ preventScroll: true });
  } else if (target.matches(".schema span")) {
    target.classList.add("selected");
    target.scrollIntoView({ block: "center" });
  }
}

/**
 * Ignores case and the separators of words.
 * @param {string} text
 * @returns {string}
 */
function plain(text) {
  return text.toLowerCase().replace(/[\s_]|(?<=\w)-/g, "");
}

/**
 * Links to what matches in an API: fields, KIPs, or a message or version as in `FetchRequest v12`.
 * @param {HTMLElement} row Has `data-terms`, such as `MinBytes:18 KIP-951:16`: each with a version that has it.
 * @param {string} query
 * @returns {HTMLElement[]}
 */
function matchingLinks(row, query) {
  const [link] = all(row, "a");
  const file = link.getAttribute("href") ?? "";
  /** @type {(text: string, version: string | undefined, anchor: string) => HTMLElement} */
  const linkTo = (text, version, anchor) => {
    const href = `${version ? file.replace(/\d+(?=\.html$)/, version) : file}#${anchor}`;
    return Object.assign(create("a", text), { href });
  };
  const [, api, side = "", version] = query.match(/^(.*?)(request|response)?(?:v(\d+))?$/s) ?? [];
  const [first, last = first] = (row.children[2].textContent ?? "").split("-").map(parseFloat);
  const hasVersion = first <= Number(version ?? first) && Number(version ?? first) <= last;
  if (api !== query && api === plain(link.textContent ?? "") && hasVersion) {
    return [linkTo([link.textContent, side, version && `v${version}`].join(" "), version, side)];
  }
  const kip = query.match(/^(?:kip)?(\d+)$/)?.[1];
  return (row.dataset.terms?.split(" ") ?? [])
    .map((term) => term.split(":"))
    .filter(([term]) => (kip ? term === `KIP-${kip}` : query.length > 2 && plain(term).includes(query)))
    .map(([term, version]) =>
      term.startsWith("KIP-") ? linkTo(`${term} in v${version}`, version, "history") : linkTo(term, version, term),
    );
}

/**
 * Links to the sections and fields of a guide that match, one for each place. An exact match comes first.
 * @param {HTMLElement} row Has `data-sections`, such as `zigzag#varints|ProducerId#ProducerId`.
 * @param {string} query
 * @returns {HTMLElement[]}
 */
function matchingSections(row, query) {
  const file = all(row, "a")[0].getAttribute("href");
  /** @type {(term: string) => boolean} */
  const isExact = (term) => [query, `kip${query}`].includes(plain(term));
  /** @type {(term: string) => boolean} */
  const isPart = (term) => query.length > 2 && isNaN(Number(query)) && plain(term).includes(query);
  const terms = (row.dataset.sections ?? "").split("|").map((term) => term.split("#"));
  const found = [isExact, isPart].flatMap((matches) => terms.filter(([term]) => matches(term)));
  return found
    .filter(([, anchor], position) => found.findIndex(([, other]) => other === anchor) === position)
    .map(([term, anchor]) => Object.assign(create("a", term), { href: `${file}#${anchor}` }));
}

/** @param {HTMLElement} box */
function enableSearch(box) {
  const input = /** @type {HTMLInputElement} */ (box.querySelector("input"));
  const rows = all(document, "[data-searched] tbody tr").map((row) => {
    const [number, name, , about] = [...row.children].map((cell) => plain(cell.textContent ?? ""));
    const matches = create("div", "", "matches");
    row.lastElementChild?.append(matches);
    return { row, number, name, about, matches };
  });
  // Logs have exceptions with their packages.
  const wanted = () => plain(input.value).replace(/^org\.apache\.kafka\.(\w+\.)*/, "");
  const filter = () => {
    const query = wanted();
    for (const { row, number, name, about, matches } of rows) {
      matches.replaceChildren(...(row.dataset.sections ? matchingSections : matchingLinks)(row, query));
      const isMatch = /^-?\d+$/.test(query) ? number === query : name.includes(query) || about.includes(query);
      row.hidden = !isMatch && !matches.hasChildNodes();
    }
    for (const section of all(document, "[data-searched]")) {
      section.hidden = !section.querySelector("tbody tr:not([hidden])");
    }
    const count = rows.filter(({ row }) => !row.hidden).length;
    all(box, "[role=status]")[0].textContent = query && `${count} ${count === 1 ? "result" : "results"}`;
  };
  input.addEventListener("input", filter);
  input.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    const found = rows.filter(({ row }) => !row.hidden);
    const names = found.map(({ row }) => all(row, "a")[0]);
    const matches = found.flatMap(({ matches }) => all(matches, "a"));
    const exact = [...names, ...matches].find((link) => plain(link.textContent ?? "") === wanted());
    (exact ?? found[0]?.matches.querySelector("a") ?? names[0])?.click();
  });
  all(document, ".contents")[0].addEventListener("click", () => {
    input.value = "";
    filter();
  });
  // After Back, the browser restores the text.
  addEventListener("pageshow", () => setTimeout(filter));
  input.value = new URLSearchParams(location.search).get("q") ?? "";
  box.hidden = false;
  filter();
}

/**
 * Makes each heading a button. Numbers start with the largest, and empty cells stay at the end.
 * @param {HTMLElement} table
 */
function enableSorting(table) {
  const headings = all(table, "th");
  const [body] = all(table, "tbody");
  headings.forEach((heading, column) => {
    const button = create("button", heading.textContent ?? "");
    heading.replaceChildren(button);
    button.addEventListener("click", () => {
      const rows = all(body, "tr").map((row) => {
        const cell = /** @type {HTMLElement} */ (row.children[column]);
        return { row, text: cell.lastChild?.textContent?.trim() ?? "", order: Number(cell.dataset.order) };
      });
      const isNumber = rows.some(({ order }) => !Number.isNaN(order));
      const isDescending = heading.ariaSort ? heading.ariaSort === "ascending" : isNumber;
      const keyed = rows.filter(({ text, order }) => (isNumber ? !Number.isNaN(order) : text));
      keyed.sort((one, other) => {
        const order = isNumber ? one.order - other.order : one.text.localeCompare(other.text, "en", { numeric: true });
        return isDescending ? -order : order;
      });
      body.prepend(...keyed.map(({ row }) => row));
      for (const other of headings) other.ariaSort = null;
      heading.ariaSort = isDescending ? "descending" : "ascending";
    });
  });
}

// A page can have hundreds of messages, so each is linked when it comes near.
const observer = new IntersectionObserver(
  (entries) => entries.filter((entry) => entry.isIntersecting).forEach((entry) => dissectionOf(entry.target)),
  { rootMargin: "200% 0px" },
);
all(document, ".dissection").forEach((root) => observer.observe(root));
all(document, ".search").forEach(enableSearch);
all(document, ".sortable").forEach(enableSorting);
addEventListener("hashchange", follow);
addEventListener("keydown", (event) => {
  const [input] = all(document, "input[type=search]");
  if (event.key !== "/" || !input || event.target === input) return;
  event.preventDefault();
  input.focus();
});
// Until then, the browser may move the focus to the address itself.
addEventListener("load", () => setTimeout(follow));
