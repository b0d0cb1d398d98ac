/** Returns the camel case spelling of a setting's name: "etcdListen" for "etcd-listen". */
export function optionNameOf(settingName: string): string {
  return settingName.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

/** The inverse of `optionNameOf`, for types. */
export type SettingNameOf<Name> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? First : `-${Lowercase<First>}`}${SettingNameOf<Rest>}`
  : Name;
