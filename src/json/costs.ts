/**
 * The cost of each operation on documents, in steps of about a nanosecond. The counts decide where a command is
 * aborted, so changing one requires a new engine version.
 */

/** Steps per byte of JSON text that is parsed. */
export const stepsPerParsedByte = 4;
/** Steps per byte of a path that is parsed. */
export const stepsPerPathByte = 30;
/** Steps per byte of JSON text that is written. */
export const stepsPerPrintedByte = 2;
/** Steps to parse, print or compare one value, apart from its bytes. */
export const stepsPerValue = 30;
/** Steps to skip one value, whatever its size. */
export const stepsPerSkip = 6;
/** Steps to apply one selector of a path to one value. */
export const stepsPerSelector = 20;
/** Steps per byte of a name that is hashed or compared. */
export const stepsPerNameByte = 2;
/** Steps to allocate a buffer or typed array. */
export const stepsPerAllocation = 300;
/** Steps to convert a double or a long integer from or to text. */
export const stepsPerConversion = 400;
/** Steps to sort one match or change by its offset. */
export const stepsPerSortedRow = 100;
/** Steps to plan and apply one change of a document. */
export const stepsPerChange = 300;
/** Number of bytes that one step moves within a document. */
export const movedBytesPerStep = 8;
