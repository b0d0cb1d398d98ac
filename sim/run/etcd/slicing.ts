import { limits } from "../../../src/base/limits.ts";
import { Applier } from "../../../src/replica/apply/applier.ts";

/** Whether the next check of `Applier.isTurnOver` returns true. */
let mustEndTurn = false;

/**
 * Makes the running member return to its event loop after the current slice. Simulated time does not pass
 * within an event, so it would otherwise apply all slices of a write at once.
 */
export function endTurn(): void {
  mustEndTurn = true;
}

/**
 * Enables `endTurn` and lowers the limits of etcd requests, until the result is disposed. A request that
 * deletes or overwrites a few hundred bytes then takes one slice for each key.
 */
export function sliceEtcdRequests(): Disposable {
  const { etcdElementsPerSlice, etcdChangedBytesAtOnce } = limits;
  const original = Object.getOwnPropertyDescriptor(Applier.prototype, "isTurnOver")!;
  Object.assign(limits, { etcdElementsPerSlice: 10, etcdChangedBytesAtOnce: 300 });
  mustEndTurn = false;
  Object.defineProperty(Applier.prototype, "isTurnOver", {
    get(this: Applier): boolean {
      const isOver = mustEndTurn || original.get!.call(this);
      mustEndTurn = false;
      return isOver;
    },
  });
  return {
    [Symbol.dispose](): void {
      Object.assign(limits, { etcdElementsPerSlice, etcdChangedBytesAtOnce });
      Object.defineProperty(Applier.prototype, "isTurnOver", original);
    },
  };
}
