import { join } from "node:path";
import { buildOnce } from "../build-once.ts";
import type { Client } from "../client.ts";
import { installDebian, output } from "../installing.ts";

/** The version in Debian 12. */
const VERSION = "1.117.2";

export const RUBY_SDK: Client = {
  id: "aws-ruby",
  language: "Ruby",
  name: "aws-sdk-s3",
  version: VERSION,
  async install({ cache, newest }) {
    await installDebian("ruby", "ruby-aws-sdk-s3");
    const env = { GEM_HOME: join(cache, "gems"), SDK_VERSION: newest ? ">= 0" : VERSION };
    // The pinned version is downloaded only on a system whose package has another one.
    const flags = ["--no-document", "--minimal-deps", ...(newest ? [] : ["--conservative"])];
    const install = ["gem", "install", "aws-sdk-s3", "--version", env.SDK_VERSION, ...flags];
    await buildOnce(env.GEM_HOME, install, () => output(install, { env }));
    const version = await output(
      ["ruby", "-e", 'puts Gem::Specification.find_by_name("aws-sdk-s3", ENV["SDK_VERSION"]).version'],
      { env },
    );
    return { command: ["ruby", join(import.meta.dir, "aws-ruby.rb")], version, env };
  },
};
