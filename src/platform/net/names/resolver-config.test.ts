import assert from "node:assert/strict";
import { test } from "node:test";
import { planLookup, type ResolverFiles } from "./resolver-config.ts";

const plan = (host: string, files: Partial<ResolverFiles>) =>
  planLookup(host, { nsswitch: "", hosts: "", resolv: "nameserver 127.0.0.53", hostname: "Box", ...files });

test("a name is left to the C library if another source might answer it", () => {
  const hosts = ["db", "db.example", "printer.local.", "box", "app.localhost", "_gateway"];
  for (const [sources, planned] of [
    ["files dns # ldap", hosts.join(" ")],
    ["files dns myhostname", "db db.example printer.local."],
    ["files mdns4_minimal [NOTFOUND=return] dns", "db db.example box app.localhost _gateway"],
    ["files myhostname resolve [!UNAVAIL=return] dns", "db.example"],
    ["files resolve dns", "db.example"],
    ["files [NOTFOUND=return] dns", ""],
    ["files mdns dns", ""],
    ["files dns ldap", ""],
    ["dns files", ""],
    ["files", ""],
  ]) {
    const nsswitch = `#hosts: nis\npasswd: files\nhosts:\t${sources}\nnetworks: files\n`;
    assert.equal(hosts.filter((host) => plan(host, { nsswitch })).join(" "), planned, sources);
  }
  assert.equal(
    plan("db.example", { nsswitch: "hosts: files resolve dns", resolv: "nameserver 10.0.0.1" }),
    undefined,
  );
});

test("unknown options and unusual names are left to the C library", () => {
  for (const resolv of ["options ndots:2 no-aaaa", "sortlist 10.0.0.0"])
    assert.equal(plan("db", { resolv }), undefined);
  for (const host of ["127.1", "0x7F000001", "bücher.example", "a|b"])
    assert.equal(plan(host, {}), undefined);
});

test("resolv.conf sets the candidates and the timeouts", () => {
  const standard = { listed: [], candidates: ["db"], timeoutMs: 5000, attempts: 2 };
  assert.deepEqual(plan("DB", {}), standard);
  assert.deepEqual(plan("db", { hostname: "box.a.b" })!.candidates, ["db.a.b", "db"]);
  assert.deepEqual(plan("db", { hostname: "box.a.b", resolv: "search .\r\n" }), standard);
  const resolv = "options timeout:9 edns0 ; rare\r\noptions timeout:2 attempts:3 ndots:0\r\nsearch a # b\r\n";
  assert.deepEqual(plan("db", { resolv }), {
    listed: [],
    candidates: ["db", "db.a"],
    timeoutMs: 2000,
    attempts: 3,
  });
  assert.deepEqual(plan("db", { resolv: "options timeout:0 attempts:0" }), {
    ...standard,
    timeoutMs: 1000,
    attempts: 1,
  });
  assert.deepEqual(plan("db", { resolv: "options timeout:31 attempts:6" }), {
    ...standard,
    timeoutMs: 30_000,
    attempts: 5,
  });
});

test("the hosts file matches whole names", () => {
  const hosts =
    "::1 a.b\n10.0.0.1 x A.B#c\n10.0.0.1 a.b\n10.0.0.2 a-b a.bc ca.b # a.b\nbad a.b\n10.0.0.3\na.b\n";
  assert.deepEqual(plan("a.b", { hosts })!.listed, ["::1", "10.0.0.1"]);
});
