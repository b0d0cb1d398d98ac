import { finished } from "node:stream/promises";
import { limits } from "../base/limits.ts";
import { version } from "../base/version.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { exchange } from "../platform/net/http-exchange.ts";
import { mostInformativeError } from "../platform/net/net-connect.ts";
import { withoutCredentials } from "../platform/net/url-credentials.ts";
import type { Random } from "../platform/random.ts";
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
  /** Aborts the request in flight, if there is one. */
  #request: AbortController | undefined;
  /** Whether a failure is not logged: the previous request has failed too, or the node is stopping. */
  #isSilent = false;

  constructor(endpoint: string, parts: TraceParts) {
    this.#url = endpoint.replace(/\/*(?=\?|$)/, "/v1/traces");
    this.#parts = parts;
    this.#sends = parts.clock.every(sendEveryMs, () => void this.#send());
  }

  close(): void {
    this.#sends.cancel();
    this.#isSilent = true;
    this.#request?.abort();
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
    if (this.#request !== undefined || this.#spans.length === 0) return;
    const spans = this.#spans;
    this.#spans = [];
    const problem = await this.#post(spans);
    if (problem !== "" && !this.#isSilent)
      this.#parts.logger.error(
        `${withoutCredentials(this.#url)} does not accept traces: ${problem}; they are dropped until it does`,
      );
    this.#isSilent = problem !== "";
  }

  /** Returns the reason for a failure, or "" on success. */
  async #post(spans: readonly Span[]): Promise<string> {
    const attributes = [textOf("service.name", "kvorum"), textOf("service.instance.id", this.#parts.nodeId)];
    const scopeSpans = [{ scope: { name: "kvorum", version }, spans }];
    const body = Buffer.from(JSON.stringify({ resourceSpans: [{ resource: { attributes }, scopeSpans }] }));
    const headers = { "content-type": "application/json", "content-length": body.length };
    this.#request = new AbortController();
    const timeout = this.#parts.clock.after(exportMsMax, () => this.#request?.abort());
    const options = { method: "POST", headers, signal: this.#request.signal };
    try {
      for (let url = new URL(this.#url), redirects = 0; ; redirects++) {
        const response = await exchange(url, options, { pieces: () => [body] });
        await finished(response.resume());
        const [status, { location }] = [response.statusCode!, response.headers];
        if (location === undefined || ![307, 308].includes(status) || redirects === redirectsMax)
          return status < 300 ? "" : `status ${status}`;
        url = new URL(location, url);
      }
    } catch (error) {
      return options.signal.aborted
        ? `timed out after ${exportMsMax} ms`
        : mostInformativeError(error as Error).message;
    } finally {
      timeout.cancel();
      this.#request = undefined;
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
/** The default timeout of OpenTelemetry's own exporters. */
const exportMsMax = 10_000;
/** The number of redirects that `fetch` follows. */
const redirectsMax = 20;
/**
 * Minimum time between two traced writes. This rate shows where time is spent, and its cost is negligible
 * under full load.
 */
const traceEveryMs = 100;
