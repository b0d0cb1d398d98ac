import assert from "node:assert/strict";
import { test } from "node:test";
import pc from "picocolors";
import { readConfig } from "../../node/config.ts";
import { banner, ownCommand } from "./banner.ts";

test("the default address is omitted from the suggested commands", () => {
  const lines = linesOf("127.0.0.1:6379");
  assert.ok(lines.includes('  redis-cli set greeting "hello world"'));
  assert.ok(lines.includes("  printf 'GET greeting\\nQUIT\\n' | nc 127.0.0.1 6379"));
  assert.ok(lines.includes("  kvorum cli"));
});

test("a non-default address appears in every suggested command, in a form that local clients can reach", () => {
  for (const [listen, host, address] of [
    ["0.0.0.0:7000", "127.0.0.1", "127.0.0.1:7000"],
    ["[::]:7000", "::1", "[::1]:7000"],
    ["10.0.0.1:7000", "10.0.0.1", "10.0.0.1:7000"],
  ] as const) {
    const lines = linesOf(listen);
    const dashH = host === "127.0.0.1" ? "" : ` -h ${host}`;
    assert.ok(lines.includes(`  redis-cli${dashH} -p 7000 set greeting "hello world"`), listen);
    assert.ok(lines.includes(`  printf 'GET greeting\\nQUIT\\n' | nc ${host} 7000`), listen);
    assert.ok(lines.includes(`  kvorum cli -c ${address}`), listen);
  }
});

test("with a password, the suggested commands ask for it and do not show it", () => {
  const text = linesOf("127.0.0.1:6379", { requirepass: "secret" }).join("\n");
  assert.match(text, /redis-cli --askpass set/);
  assert.match(text, /printf 'AUTH <password>\\nGET/);
  assert.doesNotMatch(text, /secret/);
});

test("if TLS is required, the suggested commands have its options", () => {
  const files = { "tls-cert-file": "/a.crt", "tls-key-file": "/a.key", "tls-ca-cert-file": "/ca.crt" };
  const textOf = (plain?: string): string =>
    linesOf("127.0.0.1:6379", {
      ...files,
      "tls-auth-clients": "yes",
      ...(plain && { "tls-plain": plain }),
    }).join("\n");
  assert.match(
    textOf("no"),
    /redis-cli --tls --cacert \S*ca.crt'? --cert <client.crt> --key <client.key> set/,
  );
  assert.match(textOf("no"), /kvorum cli --tls --tls-ca \S*ca.crt'? --tls-cert <client.crt> --tls-key </);
  assert.doesNotMatch(textOf("no"), / nc /);
  assert.equal(textOf(), textOf("no"));
  assert.doesNotMatch(textOf("local"), /--tls/);
});

test("the program name is shown as it was invoked", () => {
  const home = "/home/a";
  for (const [script, directory, command, npm = ""] of [
    ["/usr/local/bin/kvorum", home, "kvorum"],
    ["/usr/local/lib/node_modules/kvorum/bin/kvorum.js", home, "kvorum"],
    ["/home/a/kvorum/bin/kvorum.js", "/home/a/kvorum", "node bin/kvorum.js"],
    ["/home/a/kvorum/bin/kvorum.js", "/home/a/kvorum", "node bin/kvorum.js", "start"],
    ["/home/a/app/node_modules/.bin/kvorum", "/home/a/app", "npx kvorum", "run-script"],
    ["/home/a/app/node_modules/kvorum/bin/kvorum.js", "/home/a/app", "npx kvorum"],
    ["/home/a/.npm/_npx/0123/node_modules/.bin/kvorum", home, "npx kvorum"],
    ["/usr/local/bin/kvorum", home, "npx kvorum", "exec"],
  ] as const) {
    assert.equal(ownCommand(script, directory, { npm_command: npm }), command, script);
  }
});

function linesOf(listen: string, flags: Record<string, string> = {}): string[] {
  const { config } = readConfig({ flags: { listen, memory: true, ...flags }, environment: {} });
  const info = { config, address: listen, ports: [], pid: 7, program: "kvorum" };
  return banner(info, pc.createColors(false)).split("\n");
}
