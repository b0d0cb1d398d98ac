import assert from "node:assert/strict";
import { test } from "node:test";
import { Fifo } from "../../src/base/fifo.ts";
import { type Census, takeCensus } from "./census.ts";
import { type Bounds, excessOf } from "./resources.ts";

class Link {
  next: Link | undefined;
}

class Base {
  readonly #clients = new Map<string, { readonly channels: Set<string> }>();

  connect(id: string, ...channels: readonly string[]): void {
    this.#clients.set(id, { channels: new Set(channels) });
  }
}

class Service extends Base {
  readonly queue = new Fifo<Buffer>();
  head: Link | undefined;
  lastIndex = 0;
  #queuedBytes = 0;

  enqueue(bytes: number): void {
    this.queue.push(Buffer.alloc(bytes));
    this.#queuedBytes += bytes;
    this.lastIndex++;
  }

  /** Subtracts `bytes`, which should be the size of the first item. */
  dequeue(bytes: number): void {
    this.queue.shift();
    this.#queuedBytes -= bytes;
  }
}

function censusOf(service: Service): Census {
  return takeCensus(
    [service],
    () => false,
    (item) => item === "n1",
  );
}

function excessAfter(use: (service: Service) => void, bounds: Bounds = {}): string[] {
  const service = new Service();
  use(service);
  return [...excessOf(censusOf(service), censusOf(new Service()), bounds).values()];
}

test("containers are found in private fields, base classes and other containers", () => {
  assert.deepEqual(
    excessAfter((service) => service.connect("c1", "news", "sports")),
    [
      "Service.clients is 1, but a new member has 0",
      "Service.clients[].channels is 2, but a new member has 0",
    ],
  );
});

test("a counter must return to its initial value, and other numbers need not", () => {
  const afterDequeue = (bytes: number): string[] =>
    excessAfter((service) => {
      service.enqueue(10);
      service.dequeue(bytes);
    });
  assert.deepEqual(afterDequeue(10), []);
  assert.deepEqual(afterDequeue(7), ["Service.queuedBytes is 3, but a new member has 0"]);
  assert.deepEqual(afterDequeue(13), ["Service.queuedBytes is -3, but a new member has 0"]);
});

test("the links of a list are counted, and the report shows what references it", () => {
  const excess = excessAfter((service) => {
    for (let i = 0; i < 4; i++) service.head = Object.assign(new Link(), { next: service.head });
  });
  assert.deepEqual(excess, ["Link.next is 3, but a new member has 0 (referenced by Service.head)"]);
});

test("a bound replaces the initial size, and covers the items of its container", () => {
  const bounds = { "Service.queue": 1, "Service.queuedBytes": 20 };
  const afterItems = (...sizes: number[]): string[] =>
    excessAfter((service) => {
      for (const bytes of sizes) service.enqueue(bytes);
    }, bounds);
  assert.deepEqual(afterItems(10), []);
  assert.deepEqual(afterItems(10, 10), ["Service.queue is 2, but the bound is 1"]);
});

test("an expected entry does not count, but its contents do", () => {
  assert.deepEqual(
    excessAfter((service) => service.connect("n1", "news")),
    ["Service.clients[].channels is 1, but a new member has 0"],
  );
});
