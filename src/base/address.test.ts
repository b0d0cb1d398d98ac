import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress, formatSocketEnd, isLoopback, isWildcardHost, parseAddress } from "./address.ts";

test("addresses round-trip through parsing and formatting", () => {
  for (const text of ["127.0.0.1:6379", "localhost:0", "my-host_2.example.org:65535", "[::1]:80"]) {
    const address = parseAddress(text);
    assert.ok(address !== undefined, text);
    assert.equal(formatAddress(address), text);
  }
  assert.deepEqual(parseAddress("[fe80::1%eth0]:7000"), { host: "fe80::1%eth0", port: 7000 });
});

test("text that is not HOST:PORT is rejected", () => {
  const wrong = [
    "",
    "host",
    "host:",
    ":6379",
    "host:port",
    "host:65536",
    "host:-1",
    "::1:6379",
    "a b:1",
    "h:1:2",
  ];
  for (const text of wrong) assert.equal(parseAddress(text), undefined, text);
});

test("loopback addresses are distinguished from all others", () => {
  for (const host of ["127.0.0.1", "127.9.9.9", "::1", "localhost", "LocalHost", "::ffff:127.0.0.1"]) {
    assert.ok(isLoopback(host), host);
  }
  for (const host of ["0.0.0.0", "::", "10.0.0.1", "127.example.org", "localhost.example.org", "1.127.0.0"]) {
    assert.ok(!isLoopback(host), host);
  }
});

test("the wildcard address is recognized in every spelling", () => {
  for (const host of ["0.0.0.0", "0", "::", "::0", "0::", "0:0:0:0:0:0:0:0", "::ffff:0.0.0.0"])
    assert.ok(isWildcardHost(host), host);
  for (const host of ["10.0.0.0", "0.0.0.1", "::1", "0::1", "fe80::", "127.0.0.1", "zero"])
    assert.ok(!isWildcardHost(host), host);
});

test("an IPv4 socket endpoint has its IPv4 address, even on a dual-stack port", () => {
  assert.equal(formatSocketEnd("::ffff:127.0.0.1", 7), "127.0.0.1:7");
  assert.equal(formatSocketEnd("::1", 7), "[::1]:7");
  assert.equal(formatSocketEnd("10.0.0.1", 7), "10.0.0.1:7");
  assert.equal(formatSocketEnd(undefined, undefined), "?:0");
});
