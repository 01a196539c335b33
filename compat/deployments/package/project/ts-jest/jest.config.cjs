module.exports = { preset: "ts-jest", rootDir: "." };
