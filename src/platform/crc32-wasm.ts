// Generated from crc32.wat. To update it, run: npm run build && node dist/scripts/kernels.js
export const wasm: string =
  "AGFzbQEAAAABBgFgAn9/AAIQAQNlbnYGbWVtb3J5AgEBAQMCAQAHCAEEZm9sZAAACk0BSwEBfwNAIAAgAv0ABAAgAv0ABJAL/VEgAv0ABNAOIAL9AASwE/1R/VEgAP0ABAD9Uf0LBAAgAEEQaiEAIAJBEGohAiACIAFJDQALCw==";
