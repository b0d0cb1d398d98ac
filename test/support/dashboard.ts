import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach } from "node:test";
import type { Browser, Locator, Page } from "playwright-core";
import { browse, open, patience, program } from "./browser.ts";
import { reservePort } from "./ports.ts";
import { RawClient } from "./server/raw-client.ts";
import { SpawnedNode } from "./server/spawned-node.ts";

/** One node and one browser tab that all tests of a file share. Each test starts with no keys. */
export class Dashboard {
  node!: SpawnedNode;
  client!: RawClient;
  page!: Page;
  etcdPort = 0;
  #host = "";

  /** Registers the hooks that start and stop everything. `flags` are passed to the node. */
  constructor(...flags: readonly string[]) {
    if (program.skip) return;
    let browser: Browser | undefined;
    const faults: string[] = [];
    before(async () => {
      this.#host = `127.0.0.1:${await reservePort()}`;
      this.etcdPort = await reservePort();
      const ports = ["--http-listen", this.#host, "--etcd-listen", `127.0.0.1:${this.etcdPort}`];
      this.node = await SpawnedNode.startWith({ runMsMax: 0 }, "--memory", ...ports, ...flags);
      this.client = await RawClient.connect(this.node.port);
      browser = await browse();
      this.page = await open(browser, "about:blank", [this.#host], faults);
      this.page.setDefaultTimeout(patience.timeout);
    });
    beforeEach(async () => {
      await this.page.setViewportSize({ width: 1400, height: 900 });
      await this.client.call("FLUSHALL");
    });
    afterEach(() => assert.deepEqual(faults.splice(0), []));
    after(async () => {
      await browser?.close();
      await this.node?.kill();
    });
  }

  /** Loads the dashboard afresh at a URL fragment. */
  async visit(hash: string): Promise<void> {
    await this.page.goto("about:blank");
    await this.page.goto(`http://${this.#host}/${hash}`);
  }

  /** Changes the view through the navigation bar. */
  async openView(name: string): Promise<void> {
    const link = this.page.getByRole("navigation").getByRole("link", { name, exact: true });
    await link.click();
    await link.and(this.page.locator("[aria-current]")).waitFor();
  }

  /** Creates a user with these ACL rules, and logs in as that user. */
  async logInAs(user: string, rules: string): Promise<void> {
    assert.equal(await this.client.call("ACL", "SETUSER", user, "on", ">secret", ...rules.split(" ")), "OK");
    await this.button("Log in").click();
    await this.page.getByLabel("User", { exact: true }).fill(user);
    await this.page.getByLabel("Password").fill("secret");
    await this.confirm("Log in");
  }

  button(name: string, within: Page | Locator = this.page): Locator {
    return within.getByRole("button", { name, exact: true });
  }

  row(text: string): Locator {
    return this.page.getByRole("row").filter({ hasText: text });
  }

  /** Clicks a button of the open dialog, and waits until the dialog has closed. */
  async confirm(name: string): Promise<void> {
    const dialog = this.page.getByRole("dialog");
    await this.button(name, dialog).click();
    await dialog
      .waitFor({ state: "detached" })
      .catch(async () => assert.fail(`the dialog stayed open: ${await dialog.textContent()}`));
  }

  /** Clicks a button of the open dialog, expects an error, and cancels. */
  async expectRefusal(name: string, error: string): Promise<void> {
    const dialog = this.page.getByRole("dialog");
    await this.button(name, dialog).click();
    await dialog.getByText(error).waitFor();
    await this.confirm("Cancel");
  }
}
