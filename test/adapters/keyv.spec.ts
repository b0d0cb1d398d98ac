import suite, { keyvIteratorTests } from "@keyv/test-suite";
import Keyv, { type KeyvOptions } from "keyv-5";
import * as vitest from "vitest";
import { KvorumKeyv } from "../../src/adapters/keyv.ts";
import { KvClient } from "../../src/client/api/client.ts";

// keyv.slow.test.ts starts a node and runs this file with Vitest.
const client = new KvClient(process.env.KVORUM_CONNECT!);
vitest.afterAll(() => client.close());

/** The suite requires a new store for each use. The options outlive the store. */
const opts = new KvorumKeyv(undefined as never).opts;
function store(): KvorumKeyv {
  const made = new KvorumKeyv(client.prefix("cache:"));
  return Object.assign(made, { opts });
}

/** The configuration of programs that migrated from `@keyv/redis`. */
class BareKeyv extends Keyv {
  constructor(options: KeyvOptions) {
    super({ ...options, useKeyPrefix: false });
  }
}

// The suite is written for Keyv 5, but its types resolve to Keyv 6.
for (const Class of [Keyv, BareKeyv]) {
  vitest.describe(Class.name, () => suite(vitest, Class as never, store));
  vitest.describe(`${Class.name}: iterators`, () => keyvIteratorTests(vitest, Class as never, store));
}
