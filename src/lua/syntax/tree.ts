/** A local variable or a parameter. */
export interface Variable {
  readonly name: string;
  /** Unique ID of the variable within its script. */
  readonly id: number;
  readonly owner: FunctionTree;
  /** Whether the variable is assigned again after its declaration. */
  isReassigned: boolean;
  /** Whether the variable is the target of a statement such as `s = s .. x`. */
  isAppendedTo: boolean;
  /** Whether a nested function uses the variable as an upvalue. */
  isCaptured: boolean;
  /** Whether the initial value is known to be a number. Only usable if the variable is never reassigned. */
  isNumber: boolean;
}

/** Syntax tree of a function, or of the script's top level. */
export interface FunctionTree {
  /** 0-based number of the function within its script, in source order. */
  readonly index: number;
  /** The variables of outer functions that this function or one inside it uses. */
  readonly upvalues: Set<Variable>;
  readonly parameters: Variable[];
  isVariadic: boolean;
  readonly line: number;
  block: Block;
  /** The number of tokens in the function, excluding those of the functions inside it. */
  tokens: number;
}

export type Block = readonly Statement[];

/** An expression node. `line` is the line that Lua would report for an error in that operation. */
export type Expression =
  | { readonly kind: "nil" | "varargs" }
  | { readonly kind: "boolean"; readonly value: boolean }
  | { readonly kind: "number"; readonly value: number }
  | { readonly kind: "string"; readonly value: string }
  | { readonly kind: "function"; readonly tree: FunctionTree }
  | { readonly kind: "local"; readonly variable: Variable; readonly isUpvalue: boolean }
  | { readonly kind: "global"; readonly name: string; readonly line: number }
  | { readonly kind: "index"; readonly table: Expression; readonly key: Expression; readonly line: number }
  | Call
  /** A parenthesized expression, which is truncated to one value. */
  | { readonly kind: "single"; readonly value: Expression }
  | { readonly kind: "unary"; readonly operator: string; readonly operand: Expression; readonly line: number }
  | Binary
  | TableTree;

export interface Call {
  readonly kind: "call";
  readonly callee: Expression;
  /** The name of the method, if this is `callee:method(…)`. */
  readonly method: string | undefined;
  readonly args: readonly Expression[];
  readonly line: number;
}

export interface Binary {
  readonly kind: "binary";
  readonly operator: string;
  readonly left: Expression;
  readonly right: Expression;
  /** Whether this is the right side of a statement such as `s = s .. x`. */
  isAppend?: boolean;
  readonly line: number;
}

export interface TableTree {
  readonly kind: "table";
  readonly list: readonly Expression[];
  readonly entries: readonly (readonly [key: Expression, value: Expression])[];
  readonly line: number;
}

export type Statement = { readonly line: number } & (
  | {
      readonly kind: "local";
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
    }
  | { readonly kind: "local function"; readonly variable: Variable; readonly tree: FunctionTree }
  | {
      readonly kind: "assignment";
      readonly targets: readonly Expression[];
      readonly values: readonly Expression[];
    }
  | { readonly kind: "call"; readonly call: Call }
  | { readonly kind: "do"; readonly block: Block }
  | { readonly kind: "if"; readonly branches: readonly Branch[]; readonly otherwise: Block | undefined }
  | { readonly kind: "while"; readonly test: Expression; readonly block: Block }
  | { readonly kind: "repeat"; readonly block: Block; readonly test: Expression; readonly testLine: number }
  | NumericFor
  | {
      readonly kind: "for in";
      readonly variables: readonly Variable[];
      readonly values: readonly Expression[];
      readonly block: Block;
    }
  | { readonly kind: "return"; readonly values: readonly Expression[] }
  | { readonly kind: "break" }
);

export interface Branch {
  readonly test: Expression;
  readonly block: Block;
  readonly line: number;
}

interface NumericFor {
  readonly kind: "for";
  readonly variable: Variable;
  readonly first: Expression;
  readonly last: Expression;
  readonly step: Expression | undefined;
  readonly block: Block;
}
