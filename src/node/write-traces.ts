import { limits } from "../base/limits.ts";
import { version } from "../base/version.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import type { Random } from "../platform/random.ts";
import { realTimeoutSignal } from "../platform/real-time.ts";
import type { WriteTimings, WriteTracer } from "../replica/contract.ts";

export interface TraceParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly nodeId: string;
}

interface Span {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly kind: number;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly attributes?: readonly Attribute[];
  readonly status?: { readonly code: number; readonly message: string };
}

interface Attribute {
  readonly key: string;
  readonly value: { readonly stringValue: string } | { readonly intValue: string };
}

/**
 * Sends traces of sampled writes to an OpenTelemetry collector (OTLP over HTTP, as JSON). Clients never wait
 * for this: spans that the collector does not accept are dropped.
 */
export class WriteTraces implements WriteTracer {
  readonly #url: string;
  readonly #parts: TraceParts;
  readonly #sends: Timer;
  #spans: Span[] = [];
  #chosenMs = Number.NEGATIVE_INFINITY;
  #isSending = false;
  #hasFailed = false;

  constructor(endpoint: string, parts: TraceParts) {
    this.#url = `${endpoint.replace(/\/+$/, "")}/v1/traces`;
    this.#parts = parts;
    this.#sends = parts.clock.every(sendEveryMs, () => void this.#send());
  }

  close(): void {
    this.#sends.cancel();
  }

  wants(nowMs: number): boolean {
    if (nowMs - this.#chosenMs < traceEveryMs || this.#spans.length >= limits.traceSpansMax) return false;
    this.#chosenMs = nowMs;
    return true;
  }

  trace(timings: WriteTimings): void {
    const { offeredMs, sealedMs, committedMs, endMs, error } = timings;
    const { clock } = this.#parts;
    // OpenTelemetry uses nanoseconds since 1970. All spans of a trace use the same clock offset, so that they
    // line up.
    const aheadMs = clock.wallMs() - clock.monotonicMs();
    const nanos = (ms: number): string => `${BigInt(Math.round((ms + aheadMs) * 1_000)) * 1_000n}`;
    const between = (fromMs: number, toMs: number) => ({
      startTimeUnixNano: nanos(fromMs),
      endTimeUnixNano: nanos(toMs),
    });
    const traceId = this.#id(16);
    const parent = this.#id(8);
    const span = (name: string, fromMs: number, toMs: number): Span => ({
      traceId,
      spanId: this.#id(8),
      parentSpanId: parent,
      name,
      kind: kinds.internal,
      ...between(fromMs, toMs),
    });
    this.#spans.push({
      traceId,
      spanId: parent,
      name: "write",
      kind: kinds.server,
      ...between(offeredMs, endMs),
      attributes: [
        numberOf("kvorum.commands", timings.writes),
        numberOf("kvorum.bytes", timings.bytes),
        numberOf("kvorum.log.index", timings.index),
      ],
      ...(error !== undefined && { status: { code: failed, message: error } }),
    });
    this.#spans.push(span("gather", offeredMs, sealedMs));
    // `committedMs` is 0 if the write timed out before it was known to be committed.
    this.#spans.push(span("replicate and sync", sealedMs, committedMs || endMs));
    if (committedMs > 0) this.#spans.push(span("apply and answer", committedMs, endMs));
  }

  async #send(): Promise<void> {
    if (this.#isSending || this.#spans.length === 0) return;
    this.#isSending = true;
    const spans = this.#spans;
    this.#spans = [];
    const problem = await this.#post(spans);
    if (problem !== "" && !this.#hasFailed)
      this.#parts.logger.error(
        `${this.#url} does not accept traces: ${problem}; they are dropped until it does`,
      );
    this.#hasFailed = problem !== "";
    this.#isSending = false;
  }

  /** Returns the reason for a failure, or "" on success. */
  async #post(spans: readonly Span[]): Promise<string> {
    const attributes = [textOf("service.name", "kvorum"), textOf("service.instance.id", this.#parts.nodeId)];
    const scopeSpans = [{ scope: { name: "kvorum", version }, spans }];
    try {
      const response = await fetch(this.#url, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ resourceSpans: [{ resource: { attributes }, scopeSpans }] }),
        signal: realTimeoutSignal(sendEveryMs),
      });
      await response.body?.cancel();
      return response.ok ? "" : `status ${response.status}`;
    } catch (error) {
      const { cause, message } = error as Error;
      return cause instanceof Error ? cause.message : message;
    }
  }

  #id(bytes: number): string {
    return this.#parts.random.bytes(bytes).toString("hex");
  }
}

function textOf(key: string, value: string): Attribute {
  return { key, value: { stringValue: value } };
}

function numberOf(key: string, value: number): Attribute {
  return { key, value: { intValue: `${value}` } };
}

/** OpenTelemetry's codes for span kinds and for the error status. */
const kinds = { internal: 1, server: 2 } as const;
const failed = 2;
const sendEveryMs = 2_000;
/**
 * Minimum time between two traced writes. This rate shows where time is spent, and its cost is negligible
 * under full load.
 */
const traceEveryMs = 100;
