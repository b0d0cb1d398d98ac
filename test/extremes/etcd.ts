import type { Prng } from "../../sim/prng.ts";
import { ProtobufWriter } from "../../src/base/protobuf.ts";
import { type Step, single } from "./step.ts";
import { filled, size, text, times } from "./values.ts";

/** A field of a Protocol Buffers message: its number, and an integer or bytes (latin1). */
type Field = readonly [field: number, value: number | string];

/** Returns steps that enable the key history, grant a lease and create many keys, some of them attached to the lease. */
export function etcdDataset(random: Prng): Step[] {
  const value = filled("v", random.chance(0.6) ? 8 : size(random, 10_000));
  const count = size(random, Math.min(200, Math.ceil(60_000 / value.length)));
  const puts = times(count, (batch) =>
    times(
      128,
      (i): Field => [
        2,
        message([
          [
            2,
            message([
              [1, `k${batch * 128 + i}`],
              [2, value],
              [3, batch % 2],
            ]),
          ],
        ]),
      ],
    ),
  );
  return [
    single("ETCD", "KEEP", ""),
    single(
      "ETCD",
      "LEASEGRANT",
      message([
        [1, 100],
        [2, 1],
      ]),
    ),
    ...puts.map((fields) => single("ETCD", "TXN", message(fields))),
  ];
}

/** Returns a request of etcd's KV or Lease service. */
export function etcdStep(random: Prng): Step {
  const lease = (): string =>
    message([
      [1, number(random)],
      [2, number(random)],
      [3, number(random)],
    ]);
  const [name, request] = random.pick<readonly [string, (random: Prng) => string]>([
    ["RANGE", range],
    ["PUT", put],
    ["DELETERANGE", deleteRange],
    ["TXN", transaction],
    ["TXN", transaction],
    ["TXN", transaction],
    ["TXNDELETE", transaction],
    [
      random.pick([
        "COMPACT",
        "LEASEGRANT",
        "LEASECOPY",
        "LEASEREVOKE",
        "LEASEKEEPALIVE",
        "LEASETIMETOLIVE",
        "LEASES",
      ]),
      lease,
    ],
  ]);
  const bytes = request(random);
  return single("ETCD", name, random.chance(0.03) ? bytes.slice(0, random.below(bytes.length)) : bytes);
}

/** Returns a read-only request of etcd's KV service. */
export function etcdRead(random: Prng): Step {
  return single("ETCD", "RANGE", range(random));
}

function transaction(random: Prng): string {
  const compares = times(random.chance(0.3) ? 0 : size(random, 128), (): Field => [1, compare(random)]);
  const kind = random.pick([1, 1, 2, 3]);
  const operation = (): string =>
    message([[kind, kind === 1 ? range(random) : kind === 2 ? put(random) : deleteRange(random)]]);
  const first = operation();
  const isUniform = kind !== 2 && random.chance(0.7);
  const operations = times(
    random.chance(0.2) ? 0 : size(random, 128),
    (): Field => [2, isUniform ? first : operation()],
  );
  let request = message([...compares, ...operations]);
  for (
    let depth = random.pick([0, 0, 1, 2, 3, 15, size(random, 2000)]);
    depth > 0 && request.length < 700_000;
    depth--
  ) {
    const nested: Field = [random.chance(0.9) ? 2 : 3, message([[4, request]])];
    const width =
      depth > 3 || kind === 2 ? 1 : size(random, Math.min(128, Math.floor(1_400_000 / (request.length + 8))));
    request = message(times(width, () => nested));
  }
  return request;
}

function compare(random: Prng): string {
  // "version > 0" is true for every key, so the comparison visits the whole range.
  if (random.chance(0.995))
    return message([
      [1, 1],
      [3, "k"],
      [64, "l"],
    ]);
  return message([
    [1, random.below(5)],
    [2, random.below(6)],
    [3, key(random)],
    [4 + random.below(3), number(random)],
    [7, text(random, 1000)],
  ]);
}

function range(random: Prng): string {
  const options = [3, 4, 5, 6, 8, 9, 10, 11, 12, 13]
    .filter(() => random.chance(0.2))
    .map((field): Field => [field, field === 5 || field === 6 ? random.below(6) : number(random)]);
  return message([...interval(random), ...options]);
}

function put(random: Prng): string {
  const flags = [3, 4, 5, 6].filter(() => random.chance(0.05)).map((field): Field => [field, 1]);
  return message([[1, key(random)], [2, text(random, random.chance(0.97) ? 100 : 1 << 20)], ...flags]);
}

function deleteRange(random: Prng): string {
  return message([...interval(random), [3, random.below(2)]]);
}

function interval(random: Prng): Field[] {
  if (random.chance(0.6))
    return [
      [1, "\0"],
      [2, "\0"],
    ];
  return [
    [1, key(random)],
    [2, random.pick(["", "\0", key(random)])],
  ];
}

function key(random: Prng): string {
  return random.chance(0.97) ? `k${random.below(30_000)}` : text(random, 70_000);
}

function number(random: Prng): number {
  return random.pick([0, 1, 1, 2, -1, size(random, 200), size(random, 2 ** 53 - 1), -(2 ** 53)]);
}

export function message(fields: readonly Field[]): string {
  const writer = new ProtobufWriter(64);
  for (const [field, value] of fields) {
    if (typeof value === "number") writer.number(field, value);
    else {
      const start = writer.begin(field);
      writer.raw(Buffer.from(value, "latin1"));
      writer.end(start);
    }
  }
  return writer.take().toString("latin1");
}
