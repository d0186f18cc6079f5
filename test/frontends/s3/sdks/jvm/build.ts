/** Fetches libraries with Maven, and compiles the programs of this folder against them. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildOnce } from "../build-once.ts";
import { installDebian, output } from "../installing.ts";

export interface Project {
  /** The name of its directory in the cache. */
  readonly name: string;
  /** Maven coordinates, as `group:artifact:version`. The first one is the SDK. */
  readonly libraries: readonly string[];
  readonly sources: readonly string[];
  /** The SDK's newest version has another API, and a project of its own. */
  readonly isSuperseded?: boolean;
}

/** These options make Maven and the compilers cheaper. The clients need the optimizing JIT, which has the fast ciphers. */
const SHORT_RUN = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];
const KOTLIN_COMPILER = "org.jetbrains.kotlin:kotlin-compiler-embeddable:2.4.21";
const COPY_JARS = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";

/** Returns the paths of the libraries' jars, and those of their dependencies. */
async function fetchJars(directory: string, libraries: readonly string[], newest: boolean): Promise<string[]> {
  const coordinates = (library: string): string => {
    const [group, artifact, version] = library.split(":");
    return `<groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version>`;
  };
  const wanted = newest ? libraries.map((library) => library.replace(/[^:]+$/, "RELEASE")) : libraries;
  const dependencies = wanted.map((library) => `<dependency>${coordinates(library)}</dependency>`).join("");
  const pom = `<modelVersion>4.0.0</modelVersion>${coordinates("qdfs:client:0")}<dependencies>${dependencies}</dependencies>`;
  await buildOnce(directory, [pom], async () => {
    writeFileSync(join(directory, "pom.xml"), `<project>${pom}</project>`);
    const env = { MAVEN_OPTS: `${process.env.MAVEN_OPTS ?? ""} ${SHORT_RUN.join(" ")}` };
    await output(["mvn", "--quiet", "--batch-mode", COPY_JARS, "-DoutputDirectory=."], { cwd: directory, env });
  });
  const jars = readdirSync(directory).filter((name) => name.endsWith(".jar"));
  return jars.sort().map((name) => join(directory, name));
}

/** Returns the command that starts a JVM with the project's classes, and the version of its SDK. */
export async function build(project: Project, cache: string, newest: boolean): Promise<{ java: string[]; version: string }> {
  if (!Bun.which("javac") || !Bun.which("mvn")) await installDebian("default-jdk-headless", "maven");
  const home = join(cache, "jvm", project.name);
  const jars = await fetchJars(join(home, "jars"), project.libraries, newest && !project.isSuperseded);
  const classes = join(home, "classes");
  const classPath = ["-cp", [classes, ...jars].join(":")];
  const sources = ["Client.java", "Scenario.java", ...project.sources].map((name) => join(import.meta.dir, name));
  await buildOnce(classes, [...jars, ...sources.map((path) => readFileSync(path, "utf8"))], async () => {
    const inJava = sources.filter((path) => path.endsWith(".java"));
    const inKotlin = sources.filter((path) => path.endsWith(".kt"));
    await output(["javac", ...SHORT_RUN.map((option) => `-J${option}`), "-proc:none", ...classPath, "-d", classes, ...inJava]);
    if (inKotlin.length === 0) return;
    const compiler = await fetchJars(join(home, "compiler"), [KOTLIN_COMPILER], newest);
    const kotlinc = ["java", ...SHORT_RUN, "-cp", compiler.join(":"), "org.jetbrains.kotlin.cli.jvm.K2JVMCompiler"];
    await output([...kotlinc, "-no-stdlib", "-nowarn", "-jvm-target", "25", ...classPath, "-d", classes, ...inKotlin]);
  });
  const artifact = project.libraries[0].split(":")[1];
  const version = new RegExp(`/${artifact}-(\\d[^/]*)\\.jar$`, "m").exec(jars.join("\n"))?.[1];
  if (version === undefined) throw new Error(`Maven did not fetch ${artifact}`);
  // Java ignores HOME, so an SDK would otherwise read the user's own ~/.aws.
  return { java: ["java", "-XX:+UseSerialGC", "-Duser.home=.", ...classPath], version };
}
