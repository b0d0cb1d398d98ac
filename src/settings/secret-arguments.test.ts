import assert from "node:assert/strict";
import { test } from "node:test";
import { commands } from "../protocol/commands/table.ts";
import { redact } from "./secret-arguments.ts";

test("credentials are redacted, also in malformed commands, and other arguments are not", () => {
  for (const line of [
    "AUTH $ $ $",
    "HELLO 3 AUTH $ $ SETNAME name",
    "HELLO 3 $ $",
    "HELLO 3 SETNAME AUTH $ $",
    "MIGRATE host 1 key 0 10 COPY AUTH2 $ $ KEYS a b",
    "MIGRATE host 1 key 0 10 AUTH $ $",
    "MIGRATE host 1 key AUTH $",
    "config set maxmemory 1 REQUIREPASS $ timeout 0",
    "CONFIG SET requirepass $ $ $",
    "CONFIG SET maxmemory requirepass $",
    "CONFIG SET masterauth $",
    "CONFIG SET cluster-secret $ tls-key-file-pass $",
    "ACL SETUSER $ $",
    "ACL DRYRUN user COMMAND GETKEYS AUTH $",
    "ACL DRYRUN user SET auth value",
  ])
    assert.equal(redact(line.split(" ")).join(" "), line.replaceAll("$", "(redacted)"));
});

test("a setting name that includes its value is redacted", () => {
  for (const name of ["requirepass=secret", "requirepass secret"])
    assert.doesNotMatch(redact(["CONFIG", "SET", name, "timeout=0"]).join(" "), /secret/);
});

test("every command with a password declares it, and is executed by the connection", () => {
  for (const { fullName, syntax = "", secret, route, isInternal } of commands) {
    if (syntax.includes("password")) assert.ok(secret, fullName);
    if (secret && !isInternal) assert.equal(route, "local", fullName);
  }
});
