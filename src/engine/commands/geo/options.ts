import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { stepsPerGeoMember } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import type { SortedSet } from "../../structures/collections/sorted-set.ts";
import { readArgument, readInteger } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { readDouble } from "../sorted-set/sorted-sets.ts";
import type { Area } from "./area.ts";
import { type Point, pointOf } from "./geohash.ts";
import { Polygon } from "./polygon.ts";
import { readPoint, readUnit } from "./text.ts";

/**
 * How a command specifies its area: "search" by options (GEOSEARCH, GEOSEARCHSTORE), "place" by leading
 * coordinates (GEORADIUS), and "member" by a leading member (GEORADIUSBYMEMBER).
 */
export type SearchForm = "search" | "place" | "member";

/** The parsed arguments of a geospatial search. */
export class Search {
  center: Point | undefined;
  /** The radius of a circle, or undefined for a box with `width` and `height`. All are in `unit`. */
  radius: number | undefined;
  width = 0;
  height = 0;
  /** BYPOLYGON, which replaces both the center and the shape. */
  polygon: Polygon | undefined;
  /** The length of the requested unit in meters, such as 1000 for KM. */
  unit = 1;
  hasDistance = false;
  hasHash = false;
  hasCoordinates = false;
  /** The sort order: 1 for nearest first, -1 for farthest first, 0 for unsorted. */
  direction: 0 | 1 | -1 = 0;
  count: number = Number.POSITIVE_INFINITY;
  /** ANY: the first `count` matches suffice, even if they are not the nearest. */
  isAny = false;
  /** The argument index of the destination key, or 0 if the result is not stored. */
  storeKey = 0;
  /** STOREDIST: the stored scores are distances instead of geohashes. */
  storesDistance = false;

  readonly #x: Execution;
  readonly #zset: SortedSet;
  readonly #isSearch: boolean;
  /**
   * Which options specified the center (`#from`) and the shape (`#by`). They are set even if the key is
   * missing, when FROMMEMBER cannot be resolved.
   */
  #from: "" | "member" | "place" = "";
  #by: "" | "radius" | "box" = "";

  /** `zset` is the open geospatial index. */
  constructor(x: Execution, form: SearchForm, zset: SortedSet) {
    this.#x = x;
    this.#zset = zset;
    this.#isSearch = form === "search";
  }

  get area(): Area {
    if (this.polygon !== undefined) return this.polygon;
    const { center, radius, width, height, unit } = this;
    return {
      center: center!,
      radius: radius === undefined ? undefined : radius * unit,
      width: width * unit,
      height: height * unit,
    };
  }

  /** Reads the whole request. Replies with an error and returns false on invalid input. */
  read(form: SearchForm): boolean {
    const { args, command } = this.#x;
    if (this.#isSearch && command.isWrite) this.storeKey = 1;
    let next = this.#isSearch ? 2 + this.storeKey : this.#readCircle(form);
    while (next > 0 && next < args.count) next = this.#readOption(next);
    return next > 0 && this.#isConsistent();
  }

  /**
   * Reads the center and the radius of GEORADIUS and GEORADIUSBYMEMBER. Returns the index of the next
   * argument, or 0 after replying with an error.
   */
  #readCircle(form: SearchForm): number {
    const isMember = form === "member";
    const radius = isMember ? 3 : 4;
    // Redis does not validate the radius if the key is absent.
    if (isMember && this.#zset.count === 0) return radius + 2;
    const isRead = isMember ? this.#readMember(2) : this.#readCoordinates(2);
    return isRead && this.#readRadius(radius) ? radius + 2 : 0;
  }

  /**
   * Reads the option at argument `at`. Returns the index of the next argument, or 0 after replying with an
   * error.
   */
  #readOption(at: number): number {
    const { args } = this.#x;
    if (args.is(at, "withdist")) this.hasDistance = true;
    else if (args.is(at, "withhash")) this.hasHash = true;
    else if (args.is(at, "withcoord")) this.hasCoordinates = true;
    else if (args.is(at, "any")) this.isAny = true;
    else if (args.is(at, "asc")) this.direction = 1;
    else if (args.is(at, "desc")) this.direction = -1;
    else if (args.is(at, "count") && at + 1 < args.count) return this.#readCount(at + 1) ? at + 2 : 0;
    else return this.#isSearch ? this.#readOptionOfSearch(at) : this.#readStore(at);
    return at + 1;
  }

  #readCount(at: number): boolean {
    const count = readInteger(this.#x, at);
    if (count === undefined) return false;
    if (count <= 0) return this.#refuse("ERR COUNT must be > 0");
    this.count = Number(count);
    return true;
  }

  /** Reads `STORE key` or `STOREDIST key` of GEORADIUS. Returns the same as `#readOption`. */
  #readStore(at: number): number {
    const { args, command } = this.#x;
    const storesDistance = args.is(at, "storedist");
    if (!command.isWrite || at + 1 === args.count || !(storesDistance || args.is(at, "store"))) {
      this.#refuse(syntaxError);
      return 0;
    }
    if (args.lengthOf(at + 1) > limits.keyBytesMax) {
      this.#refuse(`TOO_LARGE a key may have ${limits.keyBytesMax} bytes`);
      return 0;
    }
    this.storeKey = at + 1;
    this.storesDistance = storesDistance;
    return at + 2;
  }

  #readOptionOfSearch(at: number): number {
    const { args, command } = this.#x;
    if (command.isWrite && args.is(at, "storedist")) {
      this.storesDistance = true;
      return at + 1;
    }
    const mayBePolygon = this.#x.state.rules.valkey9Arguments && this.#from === "" && this.#by === "";
    if (mayBePolygon && at + 2 < args.count && args.is(at, "bypolygon"))
      return this.#readPolygon(at + 1) ? at + 2 + 2 * this.polygon!.vertices : 0;
    if (this.polygon === undefined) return this.#readCenterOrShape(at);
    this.#refuse(syntaxError);
    return 0;
  }

  #readCenterOrShape(at: number): number {
    const { args } = this.#x;
    const left = args.count - 1 - at;
    if (left >= 1 && this.#from !== "place" && args.is(at, "frommember")) {
      this.#from = "member";
      return this.#zset.count === 0 || this.#readMember(at + 1) ? at + 2 : 0;
    }
    if (left >= 2 && this.#from !== "member" && args.is(at, "fromlonlat")) {
      this.#from = "place";
      return this.#readCoordinates(at + 1) ? at + 3 : 0;
    }
    if (left >= 2 && this.#by !== "box" && args.is(at, "byradius")) {
      this.#by = "radius";
      return this.#readRadius(at + 1) ? at + 3 : 0;
    }
    if (left >= 3 && this.#by !== "radius" && args.is(at, "bybox")) {
      this.#by = "box";
      return this.#readBox(at + 1) ? at + 4 : 0;
    }
    this.#refuse(syntaxError);
    return 0;
  }

  #readMember(at: number): boolean {
    const isFound = this.#zset.find(readArgument(this.#x, at, member));
    if (!isFound) return this.#refuse("ERR could not decode requested zset member");
    this.center = pointOf(this.#zset.score);
    return true;
  }

  #readCoordinates(at: number): boolean {
    this.center = readPoint(this.#x, at);
    return this.center !== undefined;
  }

  #readRadius(at: number): boolean {
    const radius = readDouble(this.#x, at, "ERR need numeric radius");
    if (radius === undefined) return false;
    if (radius < 0) return this.#refuse("ERR radius cannot be negative");
    this.radius = radius;
    return this.#readUnit(at + 1);
  }

  #readBox(at: number): boolean {
    const width = readDouble(this.#x, at, "ERR need numeric width");
    if (width === undefined) return false;
    const height = readDouble(this.#x, at + 1, "ERR need numeric height");
    if (height === undefined) return false;
    if (width < 0 || height < 0) return this.#refuse("ERR height or width cannot be negative");
    this.width = width;
    this.height = height;
    return this.#readUnit(at + 2);
  }

  #readPolygon(at: number): boolean {
    const x = this.#x;
    const count = x.args.integer(at);
    if (typeof count !== "number") return this.#refuse("ERR invalid number of vertices");
    if (count < 3 || at + 2 * count >= x.args.count)
      return this.#refuse("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    x.extraWork += count * stepsPerGeoMember;
    const [longitudes, latitudes] = [new Float64Array(count), new Float64Array(count)];
    for (let i = 0; i < count; i++) {
      const vertex = readPoint(x, at + 1 + 2 * i);
      if (vertex === undefined) return false;
      longitudes[i] = vertex.longitude;
      latitudes[i] = vertex.latitude;
    }
    this.polygon = new Polygon(longitudes, latitudes);
    return true;
  }

  #readUnit(at: number): boolean {
    const unit = readUnit(this.#x, at);
    this.unit = unit ?? 1;
    return unit !== undefined;
  }

  /** Validates the combination of options. */
  #isConsistent(): boolean {
    const { storeKey, hasDistance, hasHash, hasCoordinates: hasPlace } = this;
    const name = this.#x.args.quoted(0);
    if (storeKey > 0 && (hasDistance || hasHash || hasPlace)) {
      const what = this.#isSearch ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
      return this.#refuse(`ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
    }
    const needsShape = this.#isSearch && this.polygon === undefined;
    if (needsShape && this.#from === "") {
      return this.#refuse(`ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`);
    }
    if (needsShape && this.#by === "") {
      return this.#refuse(`ERR exactly one of BYRADIUS and BYBOX can be specified for ${name}`);
    }
    if (this.isAny && this.count === Number.POSITIVE_INFINITY) {
      return this.#refuse("ERR the ANY argument requires COUNT argument");
    }
    // COUNT without ANY implies ASC.
    if (this.direction === 0 && !this.isAny && this.count < Number.POSITIVE_INFINITY) this.direction = 1;
    return true;
  }

  #refuse(error: string): false {
    this.#x.out.error(error);
    return false;
  }
}

/** Whether the options of GEOSEARCH or GEOSEARCHSTORE, which start at `first`, include BYPOLYGON. */
export function hasPolygon(args: Arguments, first: number): boolean {
  for (let i = first; i < args.count; i += args.is(i, "frommember") ? 2 : 1)
    if (args.is(i, "bypolygon")) return true;
  return false;
}

const member = new Span();
