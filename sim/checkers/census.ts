import { setFlagsFromString } from "node:v8";
import { Fifo } from "../../src/base/fifo.ts";

/**
 * The sizes of everything that some objects reference. Each name has the largest value among the instances of its class.
 *
 *     Class.field       the items of an array, Map, Set or Fifo, the bytes of a buffer, or the value of a counter
 *     Class.field[]     the same for an item of a container
 *     Class.field.key   the same for a property of a plain object
 *     Class.next        the number of links in all linked lists of the class
 */
export type Census = Map<string, Measurement>;

export interface Measurement {
  readonly size: number;
  /** Where the value was found. */
  readonly field: Field;
}

/** A field that references a value, and the field through which its own object was found. */
export interface Field {
  readonly name: string;
  readonly parent: Field | undefined;
}

/** The names of the numeric fields that count something. Other numbers are times, indexes and IDs. */
const counterName =
  /(?:bytes|pages|count|size|length|pending|inflight|queued|held|waiting|running|live|open)$/i;

/**
 * Measures all objects that `roots` reference, also through private fields. It calls no getter and changes nothing.
 * Closures, weak collections and module variables are not visible to it.
 *
 * `isExcluded` selects the objects that are not entered, and `isExpected` the items or Map keys that do not count toward
 * the size of their container.
 */
export function takeCensus(
  roots: readonly object[],
  isExcluded: (value: object) => boolean = () => false,
  isExpected: (item: unknown) => boolean = () => false,
): Census {
  const census: Census = new Map();
  const found = new Map<object, Field>(roots.map((root) => [root, { name: "", parent: undefined }]));
  const isNew = (value: unknown): value is object =>
    typeof value === "object" && value !== null && !found.has(value);
  const sizeOf = ({ name }: Field): number => census.get(name)?.size ?? 0;
  const measure = (field: Field, size: number): void => {
    // A counter that has become negative is wrong too.
    if (Math.abs(size) > Math.abs(sizeOf(field))) census.set(field.name, { size, field });
  };

  function measureContainer(container: Iterable<unknown>, field: Field): void {
    const itemField = { name: `${field.name}[]`, parent: field.parent };
    let size = 0;
    for (const item of container instanceof Map ? container.keys() : container) {
      if (!isExpected(item)) size++;
      if (isNew(item)) found.set(item, itemField);
    }
    if (container instanceof Map)
      for (const item of container.values()) if (isNew(item)) found.set(item, itemField);
    measure(field, size);
  }

  function measureObject(value: object, field: Field): void {
    const prototype = Object.getPrototypeOf(value);
    const { className, privateFields } = layoutOf(prototype);
    const fieldOf = (key: string): Field =>
      className === undefined
        ? { name: `${field.name}.${key}`, parent: field.parent }
        : { name: `${className}.${key}`, parent: field };
    const inspect = (key: string, content: unknown): void => {
      if (typeof content === "number" && content !== 0 && counterName.test(key))
        measure(fieldOf(key), content);
      if (!isNew(content)) return;
      const isLink =
        Object.getPrototypeOf(content) === prototype &&
        (className !== undefined || field.name.endsWith(`.${key}`));
      const own = isLink && field.name.endsWith(`.${key}`) ? field : fieldOf(key);
      if (isLink) measure(own, sizeOf(own) + 1);
      found.set(content, own);
    };
    for (const key of Object.keys(value)) inspect(key, Object.getOwnPropertyDescriptor(value, key)!.value);
    for (const name of privateFields) inspect(name.slice(1), privateField(value, name));
  }

  // The loop also reaches the objects that it adds, in breadth-first order.
  for (const [value, field] of found) {
    if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) measure(field, value.byteLength);
    else if (Array.isArray(value) || value instanceof Set || value instanceof Map || value instanceof Fifo)
      measureContainer(value, field);
    else if (!isExcluded(value)) measureObject(value, field);
  }
  return census;
}

/** Returns the shortest chain of references from a root to a field. */
export function pathOf(field: Field | undefined): string {
  return field === undefined ? "" : [pathOf(field.parent), field.name].filter(Boolean).join(" > ");
}

interface Layout {
  /** Undefined for a plain object. */
  readonly className: string | undefined;
  readonly privateFields: readonly string[];
}

const plain: Layout = { className: undefined, privateFields: [] };
const layouts = new Map<object | null, Layout>([
  [null, plain],
  [Object.prototype, plain],
]);

/** Finds the private instance fields in the compiled source of a class and its base classes, where each begins a line. */
function layoutOf(prototype: object): Layout {
  let layout = layouts.get(prototype);
  if (layout === undefined) {
    const type = prototype.constructor;
    const own = typeof type === "function" ? String(type).matchAll(/^ +(#\w+)(?:;| =)/gm) : [];
    const inherited = layoutOf(Object.getPrototypeOf(prototype)).privateFields;
    layout = {
      className: type?.name || undefined,
      privateFields: [...[...own].map(([, name]) => name!), ...inherited],
    };
    layouts.set(prototype, layout);
  }
  return layout;
}

setFlagsFromString("--allow-natives-syntax");
/**
 * Reads a private field with the intrinsic of V8's debugger, which is many times faster than the inspector. It throws
 * if a class and its base class declare the same name.
 */
export const privateField: ReadField = new Function(
  "value",
  "name",
  "return %GetPrivateMember(value, name)",
) as ReadField;

type ReadField = <Value = object>(value: object, name: string) => Value;
