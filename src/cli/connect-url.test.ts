import assert from "node:assert/strict";
import { test } from "node:test";
import { Command } from "commander";
import { formatAddress } from "../base/address.ts";
import { addTargetOptions, targetOf, wholeTargetOf } from "./target.ts";

/** Parses the connection options, and returns the addresses, user, password, database and whether TLS is used. */
function parse(args: readonly string[], environment: NodeJS.ProcessEnv = {}, read = targetOf): unknown[] {
  const { env } = process;
  process.env = environment;
  try {
    const command = addTargetOptions(new Command()).action(() => {});
    const { addresses, username, password, db, tls } = read(command.parse(args, { from: "user" }).opts());
    return [addresses.map(formatAddress).join(), username, password, db, tls !== undefined];
  } finally {
    process.env = env;
  }
}

test("a URL sets the address, user, password, database and TLS", () => {
  const cases: Readonly<Record<string, readonly unknown[]>> = {
    "redis://db": ["db:6379", undefined, undefined, 0, false],
    "REDISS://ann:p%40s%2Fs,@db:7000/3\r": ["db:7000", "ann", "p@s/s,", 3, true],
    "valkey://:100%@[::1]:7000/": ["[::1]:7000", undefined, "100%", 0, false],
    "redis://s3cret@db": ["db:6379", undefined, "s3cret", 0, false],
    "redis://:p@a:1/2,redis://:p@b:2": ["a:1,b:2", undefined, "p", 2, false],
  };
  for (const [url, expected] of Object.entries(cases)) {
    assert.deepEqual(parse(["-c", url]), expected, url);
    assert.deepEqual(parse([], { KVORUM_CONNECT: url }), expected, url);
  }
});

test("options override the URL, which overrides variables", () => {
  const url = ["-c", "redis://ann:url@db/0"];
  const environment = { KVORUM_USER: "eve", KVORUM_PASSWORD: "variable", KVORUM_DB: "5" };
  assert.deepEqual(parse(url, environment), ["db:6379", "ann", "url", 0, false]);
  const options = ["--user", "bob", "--password", "option", "-n", "5", "--tls"];
  assert.deepEqual(parse([...url, ...options], environment), ["db:6379", "bob", "option", 5, true]);
  assert.equal(parse(["-c", "redis://:1234@[::1]/2", "-p", "7000"])[0], "[::1]:7000");
  assert.deepEqual(parse(["-c", "redis://ann@db"], environment), ["db:6379", "ann", "variable", 5, false]);
});

test("an invalid URL is a usage error that does not repeat the password", () => {
  const urls = [
    ...["redis://:s3cret", "redis://:s3cret/x@db", "redis://:s3cret@db/x", "redis://db?password=s3cret"],
    ...["http://:s3cret@db", "ann:s3cret@db:6379", "redis:/:s3cret@db", "redis://:s3cret@a,redis://:other@b"],
  ];
  for (const url of urls)
    assert.throws(() => parse(["-c", url]), { name: "UsageError", message: /^--connect: (?!.*s3cret)/ }, url);
});

test("a command that copies all databases rejects the URL of one", () => {
  assert.throws(() => parse(["-c", "redis://db/2"], {}, wholeTargetOf), /remove \/2 from the URL/);
});
