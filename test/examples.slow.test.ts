import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { aclRuleFor } from "./client/snippets.ts";
import { Cluster } from "./support/cluster.ts";
import { Running } from "./support/command-line.ts";

const root = join(import.meta.dirname, "../..");
const names = readdirSync(join(root, "examples"))
  .filter((name) => name.endsWith(".ts"))
  .map((name) => name.replace(".ts", ""));

/** The output of the examples that terminate. */
const printed: Readonly<Record<string, readonly string[]>> = {
  "cache-aside": [
    "a hundred at once: 40, reads of the database: 1",
    "a hundred more: reads of the database: 1",
    "after the change: 35",
  ],
  sessions: ["logged in: alice", "whoever comes back stays: true", "logged out: undefined"],
  "metadata-catalogue": [
    "alice has room for 20 more bytes: false",
    "b.jpg may take the name of a.jpg: false",
    "b.jpg may become d.jpg: true",
    "photos: /photos/a.jpg,/photos/d.jpg",
  ],
  shop: [
    "alice looked at shelf,lamp,chair",
    "alice buys 2 lamp,1 desk, and then 0 things",
    "bob buys 1 lamp",
    "lamp: 3 sold",
    "desk: 1 sold",
  ],
  "rate-limiter": ["alice: 5 of 12 pass", "bob: 3 of 3 pass", "alice may come again within a minute: true"],
};

/** The examples of the recipes, which run as a user with the recipe's ACL rule. */
const recipes = ["configuration", "service-registry", "nightly-job", "leader-election"];

let cluster: Cluster;
before(async () => {
  cluster = await Cluster.start("n1", "n2", "n3");
  const page = readFileSync(join(root, "docs/guides/recipes.md"), "utf8");
  for (const name of recipes)
    await cluster.call("n1", "ACL", "SETUSER", name, "on", ">secret", ...aclRuleFor(page, `/${name}.ts`)!);
});
after(() => cluster[Symbol.asyncDispose]());

const runs: Running[] = [];
afterEach(async () => {
  for (const { process, ended } of runs.splice(0)) {
    process.kill("SIGKILL");
    await ended;
  }
});

function start(name: string, ...args: readonly string[]): Running {
  return startWith([], name, ...args);
}

function startWith(nodeOptions: readonly string[], name: string, ...args: readonly string[]): Running {
  const login = recipes.includes(name) ? `redis://${name}:secret@` : "";
  const environment = {
    KVORUM_CONNECT: ["n1", "n2", "n3"].map((id) => login + cluster.clientsOf(id)).join(","),
  };
  const file = join(root, `dist/examples/${name}.js`);
  const example = new Running(process.execPath, [...nodeOptions, file, ...args], { environment });
  runs.push(example);
  return example;
}

for (const [name, lines] of Object.entries(printed)) {
  test(`examples/${name} does what it says, twice, and leaves nothing behind`, async () => {
    for (let i = 0; i < 2; i++) {
      const { code, stdout, stderr } = await start(name).ended;
      assert.deepEqual([code, stderr], [0, ""]);
      assert.deepEqual(stdout.trimEnd().split("\n"), lines);
    }
    assert.deepEqual(await cluster.call("n1", "KEYS", "example:*"), []);
  });
}

/**
 * Returns a module that sets the clock to 0 once the job has started, so that every server takes part in run 1.
 * If `crashes` is true, the process kills itself when a run begins, because a signal from the test can arrive too late.
 */
function nightlyJobHooks(crashes: boolean): string {
  const source = `
    const { log } = console;
    console.log = (line) => {
      log(line);
      const startMs = performance.now();
      if (line.startsWith("waits")) Date.now = () => Math.floor(performance.now() - startMs);
      if (${crashes} && line.endsWith("begins")) process.kill(process.pid, "SIGKILL");
    };`;
  return `data:text/javascript,${encodeURIComponent(source)}`;
}

/** The examples that run until they are stopped, and what the test does to them. */
const serviceChecks: Readonly<Record<string, () => Promise<void>>> = {
  configuration: async () => {
    const shop = start("configuration");
    await shop.sees(/Shop begins with a burst of 10/);
    await cluster.call("n1", "SET", "shop/limits/burst", "50");
    await shop.sees(/Shop continues with a burst of 50/);
    await cluster.call("n1", "SET", "shop/limits/burst", "many");
    await shop.sees(/invalid configuration shop\/: limits\/burst/);
    await cluster.call("n1", "MSET", "shop/title", "Lamps", "shop/limits/burst", "7");
    await shop.sees(/Lamps continues with a burst of 7/);
  },
  "feature-flags": async () => {
    const flags = start("feature-flags");
    await flags.sees(/on for 0 of 1000/);
    await cluster.call("n2", "SET", "flags/dark-mode", "20");
    await flags.sees(/on for (1[5-9]|2[0-4])\d of 1000/);
    await cluster.call("n3", "SET", "flags/dark-mode", "100");
    await flags.sees(/on for 1000 of 1000/);
  },
  "flag-document": async () => {
    const servers = [start("flag-document"), start("flag-document")];
    const allSee = (line: RegExp): Promise<unknown> =>
      Promise.all(servers.map((server) => server.sees(line)));
    await allSee(/ada: \[\] bob: \[\]/);
    await cluster.call("n2", "JSON.TOGGLE", "web/flags", "$.darkMode.enabled");
    await allSee(/ada: \[darkMode\] bob: \[darkMode\]/);
    await cluster.call("n3", "JSON.ARRAPPEND", "web/flags", "$.newCheckout.users", '"ada"');
    servers.push(start("flag-document"));
    await allSee(/ada: \[darkMode, newCheckout\] bob: \[darkMode\]/);
    await cluster.call("n1", "JSON.SET", "web/flags", "$.darkMode.enabled", '"yes"');
    await allSee(/web\/: flags\/darkMode\/enabled/);
  },
  openfeature: async () => {
    const server = start("openfeature");
    await server.sees(/new-checkout is false \(ERROR\)/);
    await cluster.call("n2", "SET", "features/new-checkout", "true");
    await server.sees(/new-checkout is true \(STATIC\)/);
    server.process.kill("SIGTERM");
    assert.equal((await server.ended).code, 0);
  },
  "service-registry": async () => {
    const [first, second] = [start("service-registry"), start("service-registry")];
    const addresses = await Promise.all(
      [first, second].map(async (instance) => (await instance.sees(/is there/)).split(" ")[0]!),
    );
    for (const instance of [first, second])
      await instance.sees(new RegExp(`running: ${[...addresses].sort().join(" ")}\n`));
    second.stdout = "";
    first.process.kill("SIGKILL");
    await second.sees(new RegExp(`running: ${addresses[1]}\n`));
    second.process.kill("SIGTERM");
    assert.equal((await second.ended).code, 0);
  },
  "nightly-job": async () => {
    const startServer = (crashes: boolean): Running =>
      startWith(["--import", nightlyJobHooks(crashes)], "nightly-job", "1000");
    const { code, stdout } = await startServer(true).ended;
    assert.deepEqual([code, stdout], ["SIGKILL", "waits for the next run\nrun 1 begins\n"]);
    const servers = Array.from({ length: 3 }, () => startServer(false));
    await Promise.any(servers.map((server) => server.sees(/run 1 is done/)));
    await Promise.any(servers.map((server) => server.sees(/(?:run \d+ is done\n(?:.* begins\n)*){2}/)));
    const done = servers.flatMap(({ stdout }) => stdout.match(/run \d+ is done/g) ?? []);
    assert.deepEqual([...new Set(done)], done, "no run is done twice");
  },
  "leader-election": async () => {
    const first = start("leader-election", "server-1");
    await first.sees(/leader: server-1/);
    const second = start("leader-election", "server-2");
    await second.sees(/leader: server-1/);
    first.process.kill("SIGKILL");
    await second.sees(/leader: server-2/);
    second.process.kill("SIGTERM");
    assert.equal((await second.ended).code, 0);
  },
};

for (const [name, check] of Object.entries(serviceChecks)) test(`examples/${name} does what it says`, check);

test("examples are short, import the package as its users do, and are listed", () => {
  const list = readFileSync(join(root, "examples/README.md"), "utf8");
  assert.deepEqual(names.sort(), [...Object.keys(printed), ...Object.keys(serviceChecks)].sort());
  for (const name of names) {
    const source = readFileSync(join(root, `examples/${name}.ts`), "utf8");
    assert.ok(source.split("\n").length < 100, name);
    assert.match(source, /^import \{.*\} from "kvorum";$/m);
    assert.doesNotMatch(source, /from "\.\.?\//);
    assert.match(source.split("*/")[0]!, new RegExp(` node dist/examples/${name}\\.js`));
    assert.ok(list.includes(`(${name}.ts)`), name);
  }
});
