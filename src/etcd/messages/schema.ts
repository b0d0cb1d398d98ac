import { administrationMessages } from "./administration.ts";
import { coordinationMessages } from "./coordination.ts";
import { kvMessages } from "./kv.ts";

/** Maps each protobuf enum to the names of its values, indexed by number. */
const enums = {
  EventType: ["PUT", "DELETE"],
  SortOrder: ["NONE", "ASCEND", "DESCEND"],
  SortTarget: ["KEY", "VERSION", "CREATE", "MOD", "VALUE"],
  CompareResult: ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"],
  CompareTarget: ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"],
  FilterType: ["NOPUT", "NODELETE"],
  AlarmType: ["NONE", "NOSPACE", "CORRUPT"],
  AlarmAction: ["GET", "ACTIVATE", "DEACTIVATE"],
  DowngradeAction: ["VALIDATE", "ENABLE", "CANCEL"],
  ServingStatus: ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"],
  PermissionType: ["READ", "WRITE", "READWRITE"],
} as const;

type Tables = typeof kvMessages & typeof coordinationMessages & typeof administrationMessages;
export type MessageName = keyof Tables;
type EnumName = keyof typeof enums;

/**
 * The scalar field types. A field's type is one of these or the name of an enum or message; the prefix "[]"
 * makes it repeated.
 */
interface Scalars {
  bytes: Buffer;
  string: string;
  bool: boolean;
  uint32: number;
  int64: bigint;
  uint64: bigint;
}

type ValueOf<Kind> = Kind extends `[]${infer Item}`
  ? readonly ItemOf<Item>[]
  : Kind extends MessageName
    ? Message<Kind> | undefined
    : ItemOf<Kind>;

type ItemOf<Kind> = Kind extends keyof Scalars
  ? Scalars[Kind]
  : Kind extends EnumName
    ? number
    : Kind extends MessageName
      ? Message<Kind>
      : never;

/**
 * A decoded message. Absent fields have their default: 0, an empty string, or undefined for a nested message.
 */
export type Message<Name extends MessageName> = {
  readonly [Field in keyof Tables[Name]]: Tables[Name][Field] extends readonly [number, infer Kind]
    ? ValueOf<Kind>
    : never;
};

/** A message to be encoded. Omitted fields have their default. */
export type Draft<Name extends MessageName> = {
  readonly [Field in keyof Tables[Name]]?: Tables[Name][Field] extends readonly [number, infer Kind]
    ? DraftOf<Kind>
    : never;
};

type DraftOf<Kind> = Kind extends `[]${infer Item}`
  ? readonly (Item extends MessageName ? Draft<Item> : ItemOf<Item>)[]
  : Kind extends MessageName
    ? Draft<Kind> | undefined
    : ItemOf<Kind>;

/** A field definition as used by the protobuf and JSON codecs. */
export interface Field {
  readonly name: string;
  /** The camelCase name that JSON clients may also use, such as createRevision. */
  readonly camelName: string;
  readonly number: number;
  readonly isList: boolean;
  readonly scalar: keyof Scalars | undefined;
  /** The names of the enum's values, if the field is an enum. */
  readonly enumNames: readonly string[] | undefined;
  /** The field's message type, or "" if it is not a message. */
  readonly message: MessageName | "";
}

const tables: Tables = { ...kvMessages, ...coordinationMessages, ...administrationMessages };

/** The fields of each message, in the order of their numbers. */
export const fieldsOf: Readonly<Record<MessageName, readonly Field[]>> = Object.fromEntries(
  Object.entries(tables).map(([name, fields]) => [
    name,
    Object.entries(fields as Readonly<Record<string, readonly [number, string]>>)
      .map(([field, [number, kind]]) => makeField(field, number, kind))
      .sort((a, b) => a.number - b.number),
  ]),
) as unknown as Record<MessageName, readonly Field[]>;

function makeField(name: string, number: number, kind: string): Field {
  const item = kind.replace("[]", "");
  const enumNames = Object.hasOwn(enums, item) ? enums[item as EnumName] : undefined;
  const isMessage = Object.hasOwn(tables, item);
  return {
    name,
    number,
    enumNames,
    camelName: name.replace(/_([a-z])/g, (_, letter) => letter.toUpperCase()),
    isList: kind !== item,
    message: isMessage ? (item as MessageName) : "",
    scalar: enumNames === undefined && !isMessage ? (item as keyof Scalars) : undefined,
  };
}
