import { type DiskCall, DiskError } from "../../src/platform/disk/disk.ts";
import type { Change, FileState } from "./file-state.ts";
import type { NameChange } from "./names.ts";

/** An error or a delay to inject into disk calls. */
export interface DiskFault {
  /** Matches only calls of this kind. By default all calls match. */
  readonly call?: DiskCall;
  /** Matches only calls whose path contains this string. */
  readonly path?: string;
  /** Which of the upcoming matching calls is affected first. The default, 1, is the next one. */
  readonly nth?: number;
  /** How many consecutive matching calls are affected: 1 by default, Infinity for a permanent failure. */
  readonly times?: number;
  /** The error code, such as "EIO" or "ENOSPC". Without a code the call is only slow. */
  readonly code?: string;
  /** Whether the call takes effect despite the error, as an interrupted call may on a network file system. */
  readonly isDone?: boolean;
  /** The number of bytes that a write completes before it fails. Defaults to 0. */
  readonly afterBytes?: number;
  /** Simulated time that the call takes. */
  readonly delayMs?: number;
}

/** A disk call in flight. */
export interface Flight<T = unknown> {
  readonly call: DiskCall;
  readonly path: string;
  /** Executes the call. Throws DiskError if it cannot be executed. */
  land(): T;
  /** Applies the partial effects of the call when a fault makes it fail. */
  fail?(fault: DiskFault): void;
  /** The change to a file's contents that a crash may or may not preserve. */
  readonly write?: { readonly file: FileState; readonly change: Change };
  /** Returns the changes to directory entries that a crash may or may not preserve. */
  names?(): NameChange[];
}

/** The scheduler of call completions, which are always asynchronous. */
export interface Turns {
  /** Runs `task` when a call without an injected delay completes. */
  nextTurn(task: () => void, call: DiskCall): void;
  after(delayMs: number, task: () => void): void;
}

/** Called when a call starts, with its sequence number, counted from 1. */
export type CallHook = (number: number, call: DiskCall, path: string) => void;

/**
 * The disk calls of one process. Numbers them, injects faults, and completes none after the process has died.
 */
export class Calls {
  count = 0;
  onCall: CallHook | undefined;
  readonly #turns: Turns;
  readonly #flights: Set<Flight> = new Set();
  readonly #faults: Set<PlannedFault> = new Set();
  #isDead = false;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  get inFlight(): readonly Flight[] {
    return [...this.#flights];
  }

  inject(fault: DiskFault): void {
    this.#faults.add({ ...fault, seen: 0 });
  }

  kill(): void {
    this.#isDead = true;
  }

  promise<T>(flight: Flight<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.begin(flight, (error, value) => (error === undefined ? resolve(value as T) : reject(error)));
    });
  }

  /** Starts a call. `settle` is called asynchronously, or never if the process dies first. */
  begin<T>(flight: Flight<T>, settle: (error: DiskError | undefined, value?: T) => void): void {
    if (this.#isDead) return;
    this.#flights.add(flight);
    this.count++;
    this.onCall?.(this.count, flight.call, flight.path);
    const fault = this.#faultOf(flight);
    const finish = () => this.#finish(flight, fault, settle);
    if (fault.delayMs === undefined) this.#turns.nextTurn(finish, flight.call);
    else this.#turns.after(fault.delayMs, finish);
  }

  #finish<T>(
    flight: Flight<T>,
    fault: DiskFault,
    settle: (error: DiskError | undefined, value?: T) => void,
  ): void {
    if (this.#isDead) return;
    this.#flights.delete(flight);
    const outcome = landing(flight, fault);
    if (outcome instanceof DiskError) settle(outcome);
    else settle(undefined, outcome);
  }

  /** Merges all planned faults that apply to this call. */
  #faultOf({ call, path }: Flight): DiskFault {
    let hit: DiskFault = {};
    for (const fault of this.#faults) {
      if (fault.call !== undefined && fault.call !== call) continue;
      if (fault.path !== undefined && !path.includes(fault.path)) continue;
      const { nth = 1, times = 1 } = fault;
      fault.seen++;
      if (fault.seen >= nth) hit = { ...hit, ...fault };
      if (fault.seen >= nth + times - 1) this.#faults.delete(fault);
    }
    return hit;
  }
}

type PlannedFault = DiskFault & { seen: number };

function landing<T>(flight: Flight<T>, fault: DiskFault): T | DiskError {
  if (fault.code !== undefined) {
    // A directory is opened before it is synced. A transient error comes from that open, so no sync was
    // attempted.
    const opening = new DiskError(fault.code, "open", flight.path);
    if (flight.call === "syncDirectory" && opening.isPassing) return opening;
    const failure = new DiskError(fault.code, flight.call, flight.path);
    if (fault.isDone === true) return landed(flight, failure);
    flight.fail?.(fault);
    return failure;
  }
  return landed(flight);
}

/** Executes a call and returns its result, or the error `injectedError` instead if one is given. */
function landed<T>(flight: Flight<T>, injectedError?: DiskError): T | DiskError {
  try {
    const value = flight.land();
    return injectedError ?? value;
  } catch (error) {
    if (error instanceof DiskError) return error;
    throw error;
  }
}
