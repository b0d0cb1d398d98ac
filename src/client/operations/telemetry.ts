import { channel } from "node:diagnostics_channel";
import type { Address } from "../../base/address.ts";
import { version } from "../../base/version.ts";
import type { Clock } from "../../platform/clock.ts";
import { KvClientError } from "../errors.ts";
import type { Operation } from "./operation.ts";

/** A client's counters since its creation. */
export interface KvClientStats {
  /** The number of operations started. */
  readonly operations: number;
  /** Number of operations that failed. */
  readonly errors: number;
  /** Number of retries of all operations. */
  readonly retries: number;
  /** Number of unfinished operations. */
  readonly pending: number;
}

/** The message that the diagnostics channel "kvorum:client:operation" publishes for each finished operation. */
export interface OperationMessage {
  /**
   * The command name, such as "SET". For a transaction it is "MULTI", or "MULTI SET" if all commands are SET.
   */
  readonly command: string;
  /** The "HOST:PORT" of the node of the last attempt. Undefined if the operation was never sent. */
  readonly address: string | undefined;
  readonly durationMs: number;
  readonly attempts: number;
  readonly error: KvClientError | undefined;
}

const operations = channel("kvorum:client:operation");

/**
 * The subset of the OpenTelemetry API used here. OpenTelemetry registers its API globally under the symbol
 * below.
 */
interface Meter {
  createCounter(name: string, options: object): { add(value: number, attributes: object): void };
  createHistogram(name: string, options: object): { record(value: number, attributes: object): void };
}
const openTelemetry = Symbol.for("opentelemetry.js.api.1");

type Record = (message: OperationMessage, address: Address | undefined) => void;

/** Histogram bucket boundaries in seconds, from OpenTelemetry's conventions for database clients. */
const durationBuckets = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10];
/** OpenTelemetry's conventions leave the port out if it is the default one. */
const defaultPort = 6379;

/** Counts operations and reports them to node:diagnostics_channel and OpenTelemetry, if those are in use. */
export class Telemetry {
  operations = 0;
  errors = 0;
  retries = 0;
  readonly #clock: Clock;
  readonly #record: Record | undefined;

  constructor(clock: Clock, database: number) {
    this.#clock = clock;
    this.#record = meterRecord(database);
  }

  began(operation: Operation): void {
    this.operations++;
    if (this.#isWanted) operation.startMs = this.#clock.monotonicMs();
  }

  retried(): void {
    this.retries++;
  }

  ended(operation: Operation): void {
    if (operation.error !== undefined) this.errors++;
    // An operation that started before the first subscriber has no start time and is not reported.
    if (!this.#isWanted || operation.startMs === 0) return;
    const { name: command, node, attempts, error } = operation;
    const durationMs = this.#clock.monotonicMs() - operation.startMs;
    const message: OperationMessage = { command, address: node?.name, durationMs, attempts, error };
    this.#recordMetrics(message, node?.address);
    operations.publish(message);
  }

  #recordMetrics(message: OperationMessage, address: Address | undefined): void {
    try {
      this.#record?.(message, address);
    } catch {
      // A failure of OpenTelemetry must not fail the operation.
    }
  }

  get #isWanted(): boolean {
    return operations.hasSubscribers || this.#record !== undefined;
  }
}

/**
 * Returns a function that reports operations to OpenTelemetry, or undefined if its API is not registered or
 * has an unexpected shape.
 */
function meterRecord(database: number): Record | undefined {
  try {
    const api = (
      globalThis as { [openTelemetry]?: { metrics?: { getMeter(name: string, version: string): Meter } } }
    )[openTelemetry];
    const meter = api?.metrics?.getMeter("kvorum", version);
    if (meter === undefined) return undefined;
    const duration = meter.createHistogram("db.client.operation.duration", {
      description: "Duration of database client operations.",
      unit: "s",
      advice: { explicitBucketBoundaries: durationBuckets },
    });
    const retries = meter.createCounter("kvorum.client.retries", {
      description: "Number of retried operations.",
      unit: "{attempt}",
    });
    return ({ command, durationMs, attempts, error }, address) => {
      const attributes = {
        "db.system.name": "kvorum",
        "db.namespace": String(database),
        "db.operation.name": command,
        ...(address !== undefined && { "server.address": address.host }),
        ...(address !== undefined &&
          address.port !== defaultPort &&
          address.port !== 0 && { "server.port": address.port }),
        ...(error !== undefined && { "error.type": error.code }),
        ...(isServerError(error) && { "db.response.status_code": error.code }),
      };
      duration.record(durationMs / 1000, attributes);
      if (attempts > 1) retries.add(attempts - 1, attributes);
    };
  } catch {
    return undefined;
  }
}

/**
 * Whether an error is a server reply, whose message starts with its code. A transaction error has such an
 * error as its cause.
 */
function isServerError(error: unknown): error is KvClientError {
  if (!(error instanceof KvClientError)) return false;
  return error.message.startsWith(`${error.code} `) || isServerError(error.cause);
}
