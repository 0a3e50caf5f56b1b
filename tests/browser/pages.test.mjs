// Drives Chromium through the web pages of the program in KAFKASCOPE. `.ci/browser` runs this.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";

// Unlike `import`, this looks in NODE_PATH.
const require = createRequire(import.meta.url);
const { chromium } = require("playwright-core");
const axe = require("axe-core");

const folder = mkdtempSync(join(tmpdir(), "kafkascope-pages-"));
const WIRE_TEXT = "tests/data/malformed/wire-text.pcap";
const DRAFT = "tests/data/seeds/kip_1073/DescribeClusterResponse.revision";
const COMMANDS = {
  "reference": ["layout", "--all"],
  "layout.html": ["layout", "DescribeCluster"],
  "show.html": ["show", "-m", "91,324,337", "captures/tour.pcapng"],
  "explain.html": ["explain", "0000000f003c00020000000000000000000000"],
  "check.html": ["check", "captures/tour.pcapng"],
  "outage.html": ["check", "captures/44-java-failover.pcap"],
  "wire-show.html": ["show", WIRE_TEXT],
  "wire-check.html": ["check", "--show-records", WIRE_TEXT],
  "small-show.html": ["show", "-m", "323,324", "captures/tour.pcapng"],
  "small-check.html": ["check", "tests/data/malformed/crc.pcap"],
  "diff.html": ["diff", "captures/linger-100ms.pcap.gz", "tests/data/diff/librdkafka.pcap.gz"],
  "describe.html": ["describe", "captures/topic-ids.pcap.gz"],
  "small-describe.html": ["describe", "tests/data/consumers/prefetching.pcap.gz"],
  "wire-describe.html": ["describe", WIRE_TEXT],
  "drafts.html": ["schema", "diff", `${DRAFT}-9.json`, `${DRAFT}-10.json`],
  "versions.html": ["schema", "diff", "Fetch", "11", "13"],
  "folder.html": ["schema", "diff", "tests/data/seeds/kip_1073"],
};
const inReference = (...names) => names.map((name) => `reference/${name}.html`);
const PAGES = [
  ...Object.keys(COMMANDS).filter((name) => name.endsWith(".html")),
  ...inReference("index", "Fetch-v18", "StreamsGroupDescribe-v0", "Types", "RecordBatch"),
];
const AUDITED = [...PAGES, ...inReference("BrokerHeartbeat-v2", "Framing", "Headers", "Flexible", "MessageSet")];
const PHONE = { viewport: { width: 360, height: 740 }, hasTouch: true };
let browser;

function run(...words) {
  return execFileSync(process.env.KAFKASCOPE, words, { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
}

before(async () => {
  for (const [name, words] of Object.entries(COMMANDS)) {
    run(...words, "-q", "--format", "html", "-o", join(folder, name));
  }
  const args = ["--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-quic"];
  browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args });
});

after(async () => {
  await browser?.close();
  rmSync(folder, { recursive: true });
});

/** Opens a page, and fails if it logs anything, opens a dialog or requests anything but a page. */
async function visit(address, options, steps) {
  const context = await browser.newContext({ viewport: { width: 1400, height: 900 }, ...options });
  context.setDefaultTimeout(60_000);
  const page = await context.newPage();
  const problems = [];
  page.on("console", (message) => problems.push(message.text()));
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("dialog", (dialog) => problems.push(dialog.message()) && dialog.dismiss());
  page.on("request", (request) => {
    if (!request.isNavigationRequest() || !request.url().startsWith("file:")) problems.push(request.url());
  });
  try {
    await page.goto(`${pathToFileURL(folder)}/${address}`);
    await steps(page, problems);
    assert.deepEqual(problems, [], address);
  } finally {
    await context.close();
  }
}

const row = (page, id) => page.locator(`[id="${id}"] > div`);
const byte = (scope, offset) => scope.locator(`[data-offset="${offset - (offset % 16)}"] span > i`).nth(offset % 16);
const fields = (page, state) =>
  page.locator(`.tree div.${state}`).evaluateAll((rows) => rows.map((row) => row.parentElement.id));
const hash = (page) => page.evaluate(() => location.hash);

/** The buffer and offset of each byte in a state. */
function bytes(page, state) {
  return page.locator(`.grid span > i.${state}`).evaluateAll((cells) =>
    cells.map((cell) => {
      const line = cell.closest("[data-offset]");
      const offset = Number(line.dataset.offset) + [...line.querySelectorAll("span > i")].indexOf(cell);
      return `${line.parentElement.dataset.buffer}:${offset}`;
    }),
  );
}

async function linked(page, selector) {
  await page.locator(selector).scrollIntoViewIfNeeded();
  await page.locator(`${selector} .linked`).first().waitFor();
  return page.locator(selector);
}

test("a field leads to its bytes, and a byte to its field", () =>
  visit("layout.html", {}, async (page) => {
    const request = await linked(page, "#request");
    await row(page, "request.header.correlationId").hover();
    assert.deepEqual(await bytes(page, "hovered"), ["0:8", "0:9", "0:10", "0:11"]);
    await byte(request, 5).hover();
    assert.deepEqual(await fields(page, "hovered"), ["request.header.requestApiKey"]);
    assert.deepEqual(await bytes(page, "hovered"), ["0:4", "0:5"]);
    assert.match(await request.locator(".status").innerText(), /request_api_key int16 60/);
    await byte(request, 16).click();
    assert.deepEqual(await fields(page, "selected"), ["request.endpointType"]);
    assert.equal(await hash(page), "#request.endpointType");
    await row(page, "request.frame").click();
    assert.deepEqual(await bytes(page, "selected"), ["0:0", "0:1", "0:2", "0:3"]);
  }));

test("decompressed bytes are linked", () =>
  visit("show.html", {}, async (page) => {
    const message = await linked(page, "#m91");
    await byte(message.locator('[data-buffer="1"]'), 0).click();
    assert.match((await fields(page, "selected"))[0], /^m91\.topicData\.0\.partitionData\.0\.records\.0\..*0\.length$/);
    assert.deepEqual(await bytes(page, "selected"), ["1:0"]);
  }));

test("attributes unfold into bits, but keep their bytes", () =>
  visit("show.html", {}, async (page) => {
    const message = await linked(page, "#m91");
    const attributes = "m91.topicData.0.partitionData.0.records.0.attributes";
    await byte(message.locator('[data-buffer="0"]'), 0x4c).click();
    assert.deepEqual(await fields(page, "selected"), [attributes]);
    assert.equal(await row(page, `${attributes}.compression`).isVisible(), false);
    await row(page, attributes).locator(".toggle").click();
    assert.match(await row(page, `${attributes}.compression`).innerText(), /\.011 = compression lz4/);
  }));

test("the keyboard moves through fields and bytes", () =>
  visit("explain.html", {}, async (page) => {
    await linked(page, "#m1");
    const press = async (...keys) => {
      for (const key of keys) await page.keyboard.press(key);
      return (await fields(page, "selected")).join();
    };
    assert.equal(await press("Tab", "ArrowRight", "ArrowDown"), "m1.endpointType");
    assert.equal(await press("ArrowLeft", "ArrowLeft", "ArrowLeft"), "m1.header.clientId");
    assert.deepEqual(await bytes(page, "cursor"), ["0:13"]);
    assert.equal(await press("Tab", "ArrowUp"), "m1.header.correlationId");
    assert.equal(await press("ArrowLeft", "ArrowLeft"), "m1.header");
    assert.equal(await row(page, "m1.header.clientId").isVisible(), false);
    assert.equal(await press("ArrowDown", "ArrowRight"), "m1.includeClusterAuthorizedOperations");
    assert.deepEqual(await bytes(page, "selected"), ["0:15"]);
    assert.equal(await hash(page), "#m1.includeClusterAuthorizedOperations");
    assert.equal(await press("Escape"), "");
  }));

test("an address selects its field", async () => {
  await visit("layout.html#response.brokers.0.port", {}, async (page) => {
    await page.locator(".tree .selected").waitFor();
    assert.deepEqual(await fields(page, "selected"), ["response.brokers.0.port"]);
    assert.equal((await bytes(page, "selected")).length, 4);
    await page.keyboard.press("ArrowUp");
    assert.deepEqual(await fields(page, "selected"), ["response.brokers.0.host"]);
  });
  await visit("check.html", {}, async (page) => {
    await page.locator("#f1 summary").first().click();
    await page.locator("#f1 .signpost a").click();
    await page.locator("#f1 .tree .selected").waitFor();
    assert.match(await page.locator("#f1 .tree .selected").innerText(), /29 \(TOPIC_AUTHORIZATION_FAILED\)/);
    assert.deepEqual(await page.locator("#f1 span > i.selected").allInnerTexts(), ["00", "1d"]);
  });
});

test("search finds APIs, fields, KIPs and errors", () =>
  visit("reference/index.html", {}, async (page) => {
    const search = async (query) => {
      await page.locator("input").fill(query);
      return page.locator("tbody tr:visible td:nth-child(2) a").allInnerTexts();
    };
    assert.deepEqual(await search("sasl hand"), ["SaslHandshake"]);
    assert.deepEqual(await search("27"), ["WriteTxnMarkers", "REBALANCE_IN_PROGRESS"]);
    assert.deepEqual(await search("-1"), ["UNKNOWN_SERVER_ERROR"]);
    for (const name of ["org.apache.kafka.common.errors.NotLeaderOrFollowerException", "NOT_LEADER_FOR_PARTITION"]) {
      assert.deepEqual(await search(name), ["NOT_LEADER_OR_FOLLOWER"]);
    }
    assert.deepEqual(await search("correlation_id"), ["Headers"]);
    assert.deepEqual(await search("FetchResponse v12"), ["Fetch"]);
    assert.equal(await page.locator(".matches a").getAttribute("href"), "Fetch-v12.html#response");
    assert.deepEqual(await search("Fetch v99"), []);
    assert.ok((await search("KIP-1073")).includes("DescribeCluster"));
    assert.deepEqual(await search("no such thing"), []);
    assert.deepEqual(await search("IncludeFencedBrokers"), ["DescribeCluster"]);
    await page.keyboard.press("Enter");
    await page.locator(".tree .selected").waitFor();
    assert.deepEqual(await fields(page, "selected"), ["request.includeFencedBrokers"]);
    await page.goBack();
    await page.getByText("1 result").waitFor();
    await page.goForward();

    await page.locator(".versions a", { hasText: "v1" }).click();
    await page.waitForURL(/DescribeCluster-v1\.html/);
    assert.ok((await page.locator("ins").allInnerTexts()).includes("+ EndpointType int8"));
    await page.keyboard.press("/");
    await page.keyboard.type("27\n");
    await page.waitForURL(/index\.html\?q=27/);
    assert.equal(await page.getByRole("status").innerText(), "2 results");
  }));

test("search leads to the sections of guides, and to tagged fields", () =>
  visit("reference/index.html", {}, async (page) => {
    const targets = {
      "varint": "Types.html#varints",
      "zig-zag": "Types.html#varints",
      "uvarint": "Types.html#unsigned-varints",
      "compact string": "Types.html#strings",
      "tagged fields": "Flexible.html#tagged-fields",
      "KIP-482": "Flexible.html#compact",
      "correlation id": "Headers.html#request",
      "CRC": "RecordBatch.html#checksum",
      "control batch": "RecordBatch.html#control",
      "message set": "MessageSet.html",
      "DivergingEpoch": "Fetch-v18.html#DivergingEpoch",
    };
    await page.evaluate(() =>
      addEventListener("click", (event) => {
        event.preventDefault();
        document.title = event.target.getAttribute("href");
      }),
    );
    for (const [query, target] of Object.entries(targets)) {
      await page.locator("input").fill(query);
      await page.keyboard.press("Enter");
      assert.equal(await page.title(), target, query);
    }
    await page.goto(`${pathToFileURL(folder)}/reference/${await page.title()}`);
    await page.locator(".tree .selected").waitFor();
    assert.deepEqual(await fields(page, "selected"), ["response-tagged.responses.0.partitions.0.divergingEpoch"]);
    // Epoch 5, end offset 1042, and no tagged fields of its own.
    const selected = await page.locator("span > i.selected").allInnerTexts();
    assert.equal(selected.join(""), "00000005" + "0000000000000412" + "00");
  }));

test("descriptions and schemas wrap", () =>
  visit("reference/Fetch-v18.html", { viewport: { width: 1000, height: 900 } }, async (page) => {
    const texts = page.locator(".tree small, .tree p, pre, pre > *");
    const cut = (all) => all.filter((text) => text.scrollWidth > text.clientWidth + 1).map((text) => text.textContent);
    assert.deepEqual(await texts.evaluateAll(cut), []);
    const description = row(page, "request.topics.0.partitions.0.partitionMaxBytes").locator("small");
    assert.ok((await description.boundingBox()).height > 30, "it has two lines");
  }));

test("a heading sorts its table by value, and then the other way around", () =>
  visit("small-describe.html", {}, async (page) => {
    const table = page.locator("table", { hasText: "Written" });
    const topics = async () => (await table.locator("td:first-child").allInnerTexts()).join();
    await table.getByRole("button", { name: "Topic" }).click();
    assert.equal(await topics(), "! auctions,orders,page-views,payments");
    await table.getByRole("button", { name: "Written" }).click();
    assert.equal(await topics(), "! auctions,orders,payments,page-views");
    await page.keyboard.press("Enter");
    assert.equal(await topics(), "page-views,payments,orders,! auctions");
    assert.equal(await table.locator("[aria-sort=ascending]").innerText(), "Written");
  }));

test("added and removed lines differ without colors", () =>
  visit("drafts.html", { forcedColors: "active" }, async (page) => {
    assert.deepEqual(await page.locator("del > b, ins > b").allInnerTexts(), ["-", "+", "-", "+"]);
    const marks = await page
      .locator("mark")
      .evaluateAll((all) => all.map((mark) => `${mark.textContent} ${getComputedStyle(mark).textDecorationLine}`));
    assert.deepEqual(marks.slice(2), ["IsFenced line-through", "Fenced underline"]);
  }));

test("axe-core finds nothing, in light and dark", async () => {
  const found = [];
  for (const address of AUDITED) {
    await visit(address, {}, async (page) => {
      await page.evaluate(axe.source);
      if (await page.locator(".tree:visible").count()) {
        await page.locator(".tree:visible").first().scrollIntoViewIfNeeded();
        await page.locator(".linked:visible").first().waitFor();
      }
      await page.evaluate(() => {
        document.querySelectorAll("details").forEach((details) => (details.open = true));
        // Selected and hovered fields and bytes have colors of their own.
        document.querySelectorAll(".tree li > div, .grid span i").forEach((element, position) => {
          if (position % 3) element.classList.add(position % 3 === 1 ? "selected" : "hovered");
        });
      });
      const audit = async (name, runOnly) => {
        const options = { runOnly, resultTypes: ["violations"] };
        const violations = await page.evaluate(async (options) => (await window.axe.run(options)).violations, options);
        for (const { id, nodes } of violations) {
          found.push(`${address}, ${name}: ${id}: ${nodes[0].html.slice(0, 200)}: ${nodes[0].failureSummary}`);
        }
      };
      await audit("light");
      await page.emulateMedia({ colorScheme: "dark" });
      // Only these rules depend on the colors, and on the width.
      await audit("dark", ["color-contrast", "link-in-text-block"]);
      await page.setViewportSize(PHONE.viewport);
      await audit("phone", ["scrollable-region-focusable"]);
    });
  }
  assert.deepEqual(found, []);
});

test("pages fit a phone, in light and dark", async () => {
  for (const address of PAGES) {
    await visit(address, PHONE, async (page) => {
      await page.evaluate(() => document.querySelectorAll("details").forEach((details) => (details.open = true)));
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360, address);
      const overflows = (panes) => panes.some((pane) => pane.scrollWidth > pane.clientWidth);
      assert.equal(await page.locator(".bytes").evaluateAll(overflows), false, address);
      const red = () => page.evaluate(() => Number(getComputedStyle(document.body).backgroundColor.match(/\d+/)));
      assert.ok((await red()) > 200);
      await page.emulateMedia({ colorScheme: "dark" });
      assert.ok((await red()) < 50);
    });
  }
  await visit("layout.html", PHONE, async (page) => {
    await byte(await linked(page, "#request"), 16).tap();
    assert.deepEqual(await fields(page, "selected"), ["request.endpointType"]);
  });
});

test("pages can be read without JavaScript", async () => {
  await visit("layout.html", { javaScriptEnabled: false }, async (page) => {
    assert.equal(await byte(page.locator("#request"), 5).innerText(), "3c");
    assert.ok(await row(page, "response.brokers.0.host").isVisible());
  });
  await visit("reference/index.html", { javaScriptEnabled: false }, async (page) => {
    assert.ok(await page.getByRole("link", { name: "Produce", exact: true }).isVisible());
  });
});

test("text from the wire stays text", async () => {
  const messages = run("export", "-q", WIRE_TEXT).trim().split("\n").map(JSON.parse);
  const names = new Set(messages.map((message) => message.header?.clientId).filter((name) => name?.includes("<")));
  assert.ok(names.size > 0);
  for (const address of ["wire-show.html", "wire-check.html"]) {
    await visit(address, {}, async (page) => {
      const text = await page.locator("body").textContent();
      for (const name of names) assert.ok(text.includes(JSON.stringify(name)), `${address}: ${name}`);
      assert.equal(await page.locator("h1").count(), 1);
      assert.equal(await page.locator("script").count(), 1);
      assert.equal(await page.locator("img, iframe, del, a:not([href^='#'])").count(), 0);
    });
  }
});

test("the policy blocks other scripts and requests", () =>
  visit("layout.html", {}, async (page, problems) => {
    const blocked = await page.evaluate(
      () =>
        new Promise((resolve) => {
          const directives = [];
          addEventListener("securitypolicyviolation", (event) => {
            if (directives.push(event.effectiveDirective) === 2) resolve(directives.sort());
          });
          document.body.append(Object.assign(document.createElement("script"), { text: "document.title = 'ran'" }));
          new Image().src = "explain.html";
        }),
    );
    assert.deepEqual(blocked, ["img-src", "script-src-elem"]);
    assert.equal(await page.title(), "DescribeCluster v2");
    page.removeAllListeners();
    problems.length = 0;
  }));
