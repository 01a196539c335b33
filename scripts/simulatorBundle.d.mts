export const numericConstantPattern: RegExp;
