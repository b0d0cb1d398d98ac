import { test } from "node:test";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";

const disabled = ["CONFIG", "KEYS", "FLUSHDB", "CLIENT", "COMMAND", "EVAL", "MEMORY"];
const ui = new Dashboard(...disabled.flatMap((name) => ["--rename-command", name, ""]));

test("keys, leases and slow commands are shown although commands are disabled", program, async () => {
  const lease = String(await ui.client.call("LEASE", "GRANT", 600_000));
  await ui.client.call("LEASE", "SET", lease, "banner", "old");
  await ui.visit("#keys/0/banner");
  await ui.page.getByLabel("Value", { exact: true }).waitFor();
  await ui.openView("Slow commands");
  await ui.page.getByText("Recent commands with a long execution time.").waitFor();
  await ui.openView("Locks");
  await ui.page.getByRole("link", { name: "banner" }).waitFor();
});
