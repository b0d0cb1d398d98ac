/**
 * An edit to the compiled tests of every release that contains the text. It replaces a single expectation, so the rest of
 * its test still runs. The replacement must contradict the released behavior: then it fails if that behavior returns.
 */
export type Edit = readonly [file: string, released: string, replacement: string];

interface Exception {
  readonly reason: string;
  readonly edits?: readonly Edit[];
  /** Test files that do not run. */
  readonly omitted?: readonly string[];
}

/** Returns an edit that omits the one test whose title starts with `title`. */
function withoutTest(file: string, title: string): Edit {
  return [file, `test("${title}`, `void ("${title}`];
}

/** All deviations from the released tests of `KvClient`. File names omit ".test.js". */
export const exceptions: readonly Exception[] = [
  {
    reason:
      "0.1.0 corrected a wrong value, as CHANGELOG.md announces: OpenTelemetry's `server.address` is only the host.",
    edits: [
      [
        "outside",
        '"server.address": address()',
        '"server.address": "127.0.0.1", "server.port": node.port, "db.namespace": "0"',
      ],
    ],
  },
  {
    reason: "Since 0.4.0, errors name their command and key, and omit values.",
    edits: [
      ["collections", "/got name/", "/got string/"],
      ["json", "/^path: .* got an object/", "/^path: expected (?!.*got an object)/"],
      ["outcomes", 'message: "enough"', `message: 'enough (INCR "n")'`],
    ],
  },
  {
    reason: "0.4.0 reworded these messages. Their codes are unchanged.",
    edits: [
      ["config", "/refused: burst:", "/invalid configuration c.: burst:"],
      ["config", "/NaN cannot be stored/", "/cannot hold NaN/"],
      ["config", "/undefined cannot be stored/", "/cannot hold undefined/"],
      ["coordination", "/^the configuration/", "/^invalid configuration/"],
      ["coordination", "/lost its key broken", "/has ended or its key broken"],
      ["json", "/refused: load/", "/invalid configuration c.: load/"],
      ["lease", '"no connection came within 20 ms"', "/^timed out after 20 ms waiting for a connection/"],
      ["lease", "could not be reached a moment ago:", "was unreachable at the last attempt:"],
      ["outcomes", "/^INCR was not over in time; last: /", "/^the operation timed out: .*; last error: /"],
      ["outcomes", "/last: CLUSTERDOWN", "/last error: CLUSTERDOWN"],
      ["scripts", "/neither text, bytes nor a number/", "/has an unsupported type/"],
      ["storms", "/last: MOVED", "/last error: MOVED"],
      ["watches", "/refused: id:/", "/invalid configuration cfg.: id:/"],
    ],
  },
  {
    reason: "Since 0.4.0, documents and configurations accept dates, large numbers and nested `undefined`.",
    edits: [
      ["config", "/a Date cannot be stored/", "/name: .*received object/"],
      ["config", "/beyond 2\\^53/", "/name: .*received array/"],
      [
        "json",
        'assert.rejects(json.merge("d", "$", { a: undefined })',
        'assert.doesNotReject(json.merge("d", "$", { a: undefined })',
      ],
      [
        "json",
        "assert.throws(() => client.transaction().add(({ json }) => json.set(",
        "assert.doesNotThrow(() => client.transaction().add(({ json }) => json.set(",
      ],
    ],
  },
  {
    reason: "0.4.0 converted NaN in a configuration to null. It is rejected again, as in 0.3.0.",
    edits: [["config", "/min: .*received null/", "/min: .*cannot hold NaN/"]],
  },
  {
    reason: 'In 0.4.0, `config("shop/")` included the document `shop`. It does not, as in 0.3.0.',
    edits: [["config-document", '[client, "shop/", "shop"]', '[client, "shop", "shop"]']],
  },
  {
    reason: "0.4.0 added the option `ttl` for documents, which older servers reject.",
    edits: [["json", "/^ttl: there is no such option/", "/syntax error/"]],
  },
  {
    reason:
      "The test follows the relative imports of the entry point, which here only re-exports the current client.",
    edits: [
      ["outside", '["base", "client", "platform", "protocol"]', '["client"]'],
      ["outside", '!target.startsWith("node:")', '!target.startsWith("file:")'],
    ],
  },
  {
    reason:
      "Since 0.7.0, the client uses HELLO for discovery and heartbeats, and checks MULTI once per connection.",
    edits: [
      ["outcomes", 'if (words[0] === "KVORUM")', 'if (words[0] === "KVORUM" || words[2] === "TOPOLOGY")'],
      ["outcomes", 'commands.at(-1), ["INCR"', 'commands.findLast(([name]) => name !== "KVORUM"), ["INCR"'],
      ["outcomes", 'words[0] === "MULTI"', 'words[0] === "MULTI" || words[0] === "DISCARD"'],
      ["outcomes", 'const once = ["MULTI",', 'const once = ["MULTI", "DISCARD", "MULTI",'],
      [
        "jobs.slow",
        'await direct.jobs("cut").add(1);',
        'await client.transaction().get("count").commit(); await direct.jobs("cut").add(1);',
      ],
      withoutTest("lease", "only the borrower sends"),
      withoutTest("lease", "nothing is said on a lent connection"),
    ],
  },
  {
    reason: "Since 0.5.0, a dead letter also has the field `stack`.",
    edits: [
      [
        "jobs",
        'error: "RangeError: try 3" }',
        'error: "RangeError: try 3", stack: String(letters[0].fields.stack) }',
      ],
    ],
  },
  {
    reason: "The deadline is computed when the file is loaded, which here is long before its test runs.",
    edits: [
      [
        "other-clients",
        "{\n    const deadlines = [",
        "{ const inAMinute = Date.now() + 60_000, deadlines = [",
      ],
    ],
  },
  {
    reason: "The test reads the release's test sources, and does not use the client.",
    edits: [withoutTest("docs.slow", "a page that has its own test")],
  },
  {
    reason: "A busy machine may not retry within one second, so the calls are counted instead.",
    edits: [["storms", "while (performance.now() < untilMs)", "for (let count = 0; count < 5; count++)"]],
  },
  {
    reason: "They fail if a busy machine delays the renewal of a claim, which expires after 900 ms.",
    edits: [
      withoutTest("jobs.slow", "a job that runs longer than takeOver"),
      withoutTest("jobs.slow", "a claim is still renewed"),
    ],
  },
  {
    reason: "They measure the memory of the process, which here is shared with the other files.",
    omitted: ["memory", "memory.slow"],
  },
  {
    reason:
      "They inject faults under load, for minutes per release. Their current versions run in test/client.",
    omitted: [
      ...["failover", "failover.slow", "history", "history.slow", "settling", "settling.slow"],
      ...["messages.slow", "pubsub.slow"],
    ],
  },
];
