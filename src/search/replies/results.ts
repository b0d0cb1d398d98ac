import { formatDigits, formatDouble } from "../../base/math/double.ts";
import type { Meter } from "../../base/meter.ts";
import { stepsPerConversion } from "../../json/costs.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { sortTextOf } from "../analysis.ts";
import type { Bytes, Document, HashDocument, Hit, Results } from "../document.ts";
import type { Pace, Steps } from "../evaluation/context.ts";
import { keyIdentifier, type Request, type Returned } from "../query.ts";
import { readValues } from "../values.ts";
import { AttributeReader } from "./attributes.ts";

/** The significant digits of a distance and of a sort key, as in Redis. */
const distanceDigits = 12;
const sortKeyDigits = 17;
/** Upper bounds on the framing of one string, and on what RESP3 adds to one result. */
const stringBytes = 16;
const resultBytes = 96;
/** Steps to find and write one string, apart from its bytes. */
const stepsPerString = 100;

const wholeJson: Returned = {
  name: "$",
  source: { identifier: "$", path: { isLegacy: false, segments: [] } },
};

/**
 * Writes the reply of FT.SEARCH. `open` returns the document of a hit, and is called only if the reply needs it. Throws
 * KvorumError if the reply exceeds the limits of `meter`, after which the caller must truncate the output.
 */
export function* writeResults(
  out: ReplyWriter,
  request: Request,
  { total, hits }: Results,
  open: (id: number) => Document,
  { meter, isDue }: Pace,
): Steps {
  const writer = new HitWriter(out, request, open, meter);
  yield* writeEnvelope(out, total, hits.length, 1 + writer.partsAfterKey, writer.writeAll(hits, isDue));
}

/** Writes the reply of FT.SEARCH or FT.AGGREGATE around `count` results. In RESP2, each has `width` elements. */
export function* writeEnvelope(
  out: ReplyWriter,
  total: number,
  count: number,
  width: number,
  results: Steps,
): Steps {
  if (out.protocol === 2) {
    out.array(1 + count * width);
    out.integer(total);
    yield* results;
    return;
  }
  out.map(5);
  out.simple("attributes");
  out.array(0);
  out.simple("format");
  out.simple("STRING");
  out.simple("results");
  out.array(count);
  yield* results;
  out.simple("total_results");
  out.integer(total);
  out.simple("warning");
  out.array(0);
}

class HitWriter {
  /** The number of elements that follow the key of a result: its score, sort key and attributes, if they were requested. */
  readonly partsAfterKey: number;
  readonly #out: ReplyWriter;
  readonly #request: Request;
  readonly #open: (id: number) => Document;
  readonly #meter: Meter;
  /** The attributes of RETURN, or else the distances, which precede the whole document. */
  readonly #listed: readonly Returned[];
  #ofJson: readonly Returned[] | undefined;
  readonly #hasContent: boolean;
  #attributes: AttributeReader | undefined;
  #bytes = 0;

  constructor(out: ReplyWriter, request: Request, open: (id: number) => Document, meter: Meter) {
    this.#out = out;
    this.#request = request;
    this.#open = open;
    this.#meter = meter;
    const { returned, distances } = request;
    this.#listed = arranged(returned ?? distances.map((source) => ({ name: source.name!, source })));
    this.#hasContent = returned?.length !== 0;
    this.partsAfterKey = Number(request.withScores) + Number(request.withSortKeys) + Number(this.#hasContent);
  }

  *writeAll(hits: readonly Hit[], isDue: () => boolean): Steps {
    for (const hit of hits) {
      this.#write(hit);
      if (isDue()) yield;
    }
  }

  #write(hit: Hit): void {
    const out = this.#out;
    const isMap = out.protocol === 3;
    this.#count(resultBytes);
    if (isMap) {
      out.map(2 + this.partsAfterKey);
      out.simple("id");
    }
    this.#string(hit.key);
    if (this.#request.withScores) {
      this.#meter.spend(stepsPerConversion);
      if (isMap) out.simple("score");
      out.double(hit.score);
    }
    if (this.#request.withSortKeys) {
      if (isMap) out.simple("sortkey");
      this.#writeSortKey(hit);
    }
    if (this.#hasContent) {
      if (isMap) out.simple("extra_attributes");
      const start = out.length;
      out.enclose(start, this.#writeAttributes(hit), true);
    }
    if (isMap) {
      out.simple("values");
      out.array(0);
    }
  }

  /** Writes a number after `#`, text after `$`, or null. */
  #writeSortKey(hit: Hit): void {
    const value = this.#sortValueOf(hit);
    this.#meter.spend(2 * stepsPerConversion);
    if (value === undefined) this.#out.null();
    else this.#string(typeof value === "number" ? `#${formatDigits(value, sortKeyDigits)}` : `$${value}`);
  }

  #sortValueOf({ id, distances }: Hit): number | string | undefined {
    const by = this.#request.sort?.by;
    if (by === undefined || "vector" in by) return by && distances.get(by);
    const values = readValues(by, this.#open(id), this.#meter);
    return values && (values.numbers[0] ?? sortTextOf(by, values));
  }

  /** Writes the names and values of the attributes that a hit has, and returns their number. */
  #writeAttributes({ id, key, distances }: Hit): number {
    let document = this.#request.returned === undefined ? this.#open(id) : undefined;
    const whole = document;
    let count = 0;
    for (const { name, source } of whole?.keyType === "JSON" ? this.#attributesOfJson() : this.#listed) {
      this.#meter.spend(stepsPerString);
      let value: Bytes | string | null | undefined;
      if ("vector" in source) value = this.#distanceText(distances.get(source));
      else {
        document ??= this.#open(id);
        this.#attributes ??= new AttributeReader(this.#meter);
        const found = this.#attributes.read(document, source);
        value =
          typeof found === "number" ? formatDouble(found) : typeof found === "bigint" ? String(found) : found;
        if (source.identifier === keyIdentifier) value ??= key;
      }
      if (value === undefined) continue;
      this.#string(name);
      if (value === null) this.#out.null();
      else this.#string(value);
      count++;
    }
    return whole?.keyType === "HASH" ? count + this.#writeHash(whole) : count;
  }

  /** Returns the attributes of a whole JSON document. */
  #attributesOfJson(): readonly Returned[] {
    const by = this.#request.sort?.by;
    const isSorted = by !== undefined && "path" in by && by.name !== "$";
    this.#ofJson ??= arranged([
      ...this.#listed,
      ...(isSorted ? [{ name: by.name, source: by }] : []),
      wholeJson,
    ]);
    return this.#ofJson;
  }

  #distanceText(distance: number | undefined): string | undefined {
    this.#meter.spend(2 * stepsPerConversion);
    return distance === undefined ? undefined : formatDigits(distance, distanceDigits);
  }

  /** Writes all fields except those that a distance of the same name hides, and returns their number. */
  #writeHash(hash: HashDocument): number {
    let count = 0;
    hash.forEach((name, value) => {
      this.#meter.spend(this.#listed.length);
      if (this.#listed.some((listed) => isText(name, listed.name))) return;
      this.#string(name);
      this.#string(value);
      count++;
    });
    return count;
  }

  #string(value: Bytes | string): void {
    const isString = typeof value === "string";
    this.#count(stringBytes + (isString ? value.length : value.to - value.from));
    if (isString) this.#out.bulkText(value);
    else this.#out.bulk(value.bytes, value.from, value.to, value.view);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#meter.checkOutput(this.#bytes, "request less with LIMIT or RETURN");
    this.#meter.spend(stepsPerString + bytes);
  }
}

/** Moves the distances to the front, as Redis does, and keeps only the first attribute of each name. */
function arranged(attributes: readonly Returned[]): readonly Returned[] {
  if (attributes.length < 2) return attributes;
  const byName = new Map<string, Returned>();
  for (const attribute of attributes) if (!byName.has(attribute.name)) byName.set(attribute.name, attribute);
  return [...byName.values()].sort((a, b) => Number("vector" in b.source) - Number("vector" in a.source));
}

function isText({ bytes, from, to }: Bytes, text: string): boolean {
  return to - from === text.length && bytes.toString("latin1", from, to) === text;
}
