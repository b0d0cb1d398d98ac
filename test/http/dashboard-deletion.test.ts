import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { runInNewContext } from "node:vm";
import { buildSync } from "esbuild";
import { startNode } from "../../src/node/index.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** The parts of dashboard/bulk that the tests use. That folder is compiled with the types of a browser. */
interface Job {
  readonly status: string;
  readonly deleted: number;
  readonly denied: number;
  readonly remaining: number;
  run(): Promise<void>;
}

interface Page {
  readonly DeletionPreview: new (filter: { db: number; pattern: string; type: string }) => Job;
  readonly Deletion: new (preview: Job) => Job;
  readonly deletionForm: { readonly job: Job | undefined; replaceJob(job: Job): void };
  readonly login: { keep(credentials: string): void; end(): void };
}

let bundle: string | undefined;

/** Loads the dashboard's bulk deletion without a browser. It sends its requests to `url`. */
function loadPage(url: string): Page {
  bundle ??= buildSync({
    stdin: {
      contents: 'export * from "./bulk/deletion.ts"; export * from "./cluster/login.ts";',
      resolveDir: join(import.meta.dirname, "../../../dashboard"),
    },
    ...{ bundle: true, write: false, globalName: "page" },
  }).outputFiles![0]!.text;
  return runInNewContext(`${bundle}; page`, {
    ...{ atob, btoa, TextDecoder, TextEncoder, setInterval, clearInterval },
    sessionStorage: { getItem: () => null, setItem() {} },
    fetch: (path: string, options: RequestInit) => fetch(new URL(path, url), options),
  });
}

/** Starts a node with three keys, and previews their deletion as a user with these ACL rules. */
async function previewAs(t: TestContext, ...rules: string[]) {
  const node = await startNode({ memory: true, httpListen: 0 });
  t.after(() => node.stop());
  const admin = await RawClient.connect(node.port);
  t.after(() => admin.socket.destroy());
  await admin.call("MSET", "own:1", "x", "own:2", "x", "foreign", "x");
  await admin.call("ACL", "SETUSER", "app", "on", "nopass", "+scan", ...rules);
  const page = loadPage(node.dashboardUrl);
  page.login.keep(btoa("app:any"));
  const preview = new page.DeletionPreview({ db: 0, pattern: "*", type: "" });
  await preview.run();
  assert.equal(preview.status, "complete");
  const keys = async (): Promise<string[]> => ((await admin.call("KEYS", "*")) as string[]).sort();
  return { page, admin, keys, deletion: new page.Deletion(preview) };
}

function outcomeOf({ status, deleted, denied, remaining }: Job) {
  return { status, deleted, denied, remaining };
}

test("a bulk deletion skips denied keys, and keys that were not previewed", async (t) => {
  const { admin, keys, deletion } = await previewAs(t, "~own:*", "+del");
  await admin.call("SET", "own:new", "x");
  await deletion.run();
  assert.deepEqual(outcomeOf(deletion), { status: "complete", deleted: 2, denied: 1, remaining: 0 });
  assert.deepEqual(await keys(), ["foreign", "own:new"]);
});

test("a bulk deletion fails for a user who may not execute DEL", async (t) => {
  const { keys, deletion } = await previewAs(t, "~*");
  await deletion.run();
  assert.deepEqual(outcomeOf(deletion), { status: "failed", deleted: 0, denied: 0, remaining: 3 });
  assert.equal((await keys()).length, 3);
});

test("a bulk deletion does not continue as the default user after a logout", async (t) => {
  const { page, keys, deletion } = await previewAs(t, "~own:*", "+del");
  const running = deletion.run();
  page.login.end();
  await running;
  assert.equal(deletion.status, "stopped");

  page.login.keep(btoa("app:any"));
  page.deletionForm.replaceJob(deletion);
  page.login.end();
  assert.equal(page.deletionForm.job, undefined);
  await until(() => deletion.status === "stopped");
  assert.equal((await keys()).length, 3);
});
