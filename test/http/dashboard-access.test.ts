import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { runInNewContext } from "node:vm";
import { buildSync } from "esbuild";
import { startNode } from "../../src/node/index.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** The parts of dashboard/ that the tests use. That folder is compiled with the types of a browser. */
interface Job {
  readonly status: string;
  readonly done: number;
  readonly denied: number;
  readonly remaining: number;
  run(): void;
}

interface Analysis extends Pick<Job, "status" | "denied" | "run"> {
  readonly total: { readonly keys: number };
  readonly largestKeys: readonly { readonly name: string }[];
}

interface Page {
  readonly DeletionPreview: new (filter: { db: number; pattern: string; type: string }) => Job;
  readonly Deletion: new (preview: Job) => Job;
  readonly deletionForm: { readonly job: Job | undefined; replaceJob(job: Job): void };
  readonly MemoryAnalysis: new (db: number, prefix: string) => Analysis;
  readonly drafts: { readonly all: readonly unknown[]; set(draft: { db: number; name: string }): void };
  readonly viewState: Map<string, unknown>;
  readonly login: { keep(credentials: string): void; end(): void };
}

const modules = ["bulk/deletion", "bulk/memory-analysis", "cluster/login", "keys/drafts", "parts/retained"];
let bundle: string | undefined;

/** Loads the dashboard's `modules` without a browser. It sends its requests to `url`. */
function loadPage(url: string): Page {
  bundle ??= buildSync({
    stdin: {
      contents: modules.map((name) => `export * from "./${name}.ts";`).join(""),
      resolveDir: join(import.meta.dirname, "../../../dashboard"),
    },
    ...{ bundle: true, write: false, globalName: "page" },
  }).outputFiles![0]!.text;
  return runInNewContext(`${bundle}; page`, {
    ...{ atob, btoa, TextDecoder, TextEncoder, setInterval, clearInterval, structuredClone },
    ...{ AbortController, AbortSignal, performance },
    location: { hash: "" },
    addEventListener() {},
    sessionStorage: { getItem: () => null, setItem() {} },
    fetch: (path: string, options: RequestInit) => fetch(new URL(path, url), options),
  });
}

/** Starts a node with three keys, and logs in as a user with these ACL rules. */
async function logInAs(t: TestContext, ...rules: string[]) {
  const node = await startNode({ memory: true, httpListen: 0 });
  t.after(() => node.stop());
  const admin = await RawClient.connect(node.port);
  t.after(() => admin.socket.destroy());
  await admin.call("MSET", "own:1", "x", "own:2", "x", "foreign", "x");
  await admin.call("ACL", "SETUSER", "app", "on", "nopass", "+scan", ...rules);
  const page = loadPage(node.dashboardUrl);
  page.login.keep(btoa("app:any"));
  return { page, admin };
}

function run(job: Pick<Job, "status" | "run">): Promise<unknown> {
  job.run();
  return until(() => job.status !== "running");
}

/** Previews the deletion of all keys as a user with these ACL rules. */
async function previewAs(t: TestContext, ...rules: string[]) {
  const { page, admin } = await logInAs(t, ...rules);
  const preview = new page.DeletionPreview({ db: 0, pattern: "*", type: "" });
  await run(preview);
  assert.equal(preview.status, "complete");
  const keys = async (): Promise<string[]> => ((await admin.call("KEYS", "*")) as string[]).sort();
  return { page, admin, keys, deletion: new page.Deletion(preview) };
}

function outcomeOf({ status, done, denied, remaining }: Job) {
  return { status, done, denied, remaining };
}

test("a bulk deletion skips denied keys, and keys that were not previewed", async (t) => {
  const { admin, keys, deletion } = await previewAs(t, "~own:*", "+del");
  await admin.call("SET", "own:new", "x");
  await run(deletion);
  assert.deepEqual(outcomeOf(deletion), { status: "complete", done: 2, denied: 1, remaining: 0 });
  assert.deepEqual(await keys(), ["foreign", "own:new"]);
});

test("a bulk deletion fails for a user who may not execute DEL", async (t) => {
  const { keys, deletion } = await previewAs(t, "~*");
  await run(deletion);
  assert.deepEqual(outcomeOf(deletion), { status: "failed", done: 0, denied: 0, remaining: 3 });
  assert.equal((await keys()).length, 3);
});

test("a bulk deletion does not continue as the default user after a logout", async (t) => {
  const { page, keys, deletion } = await previewAs(t, "~own:*", "+del");
  const running = run(deletion);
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

test("a memory analysis counts denied keys, and fails for a user who may not execute MEMORY", async (t) => {
  const { page, admin } = await logInAs(t, "~own:*", "+memory");
  const partial = new page.MemoryAnalysis(0, "");
  await run(partial);
  assert.deepEqual([partial.status, partial.total.keys, partial.denied], ["complete", 2, 1]);
  assert.deepEqual(Array.from(partial.largestKeys, ({ name }) => name).sort(), ["own:1", "own:2"]);

  await admin.call("ACL", "SETUSER", "app", "-memory");
  const forbidden = new page.MemoryAnalysis(0, "");
  await run(forbidden);
  assert.deepEqual([forbidden.status, forbidden.total.keys, forbidden.denied], ["failed", 0, 0]);
});

test("drafts and view state are cleared when the user logs out or is replaced", () => {
  const { login, drafts, viewState } = loadPage("");
  for (const [next, remaining] of [
    ["ann:new password", 1],
    ["bob:any", 0],
    ["", 0],
  ] as const) {
    login.keep(btoa("ann:any"));
    drafts.set({ db: 0, name: "secret" });
    viewState.set("key search", "secret");
    if (next === "") login.end();
    else login.keep(btoa(next));
    assert.deepEqual([drafts.all.length, viewState.size], [remaining, remaining], next || "logout");
  }
});
