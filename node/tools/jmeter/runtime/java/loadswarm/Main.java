// Starts JMeter and loads a plan. It then either describes the plan to the CLI, or runs the plan for an agent.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import java.io.*;
import java.lang.reflect.Field;
import java.net.InetSocketAddress;
import java.util.*;
import org.apache.commons.lang3.exception.ExceptionUtils;
import org.apache.jmeter.JMeter;
import org.apache.jmeter.NewDriver;
import org.apache.jmeter.protocol.http.sampler.HTTPSamplerProxy;
import org.apache.jmeter.threads.*;
import org.apache.jmeter.util.JMeterUtils;

public final class Main {
  /** An error whose message tells the user why a plan cannot run. */
  @SuppressWarnings("serial")
  static final class Refusal extends RuntimeException {
    Refusal(String message) {
      super(message);
    }
  }

  private Main() {}

  public static void main(String[] unused) {
    JsonNode setup = Link.read();
    try {
      startJmeter(setup.get("args"), setup.get("jars"));
      String kind = setup.get("kind").asText();
      if (kind.equals("setup")) {
        warmUp();
        Uses.install(setup.get("root").textValue());
        Guard.install(setup.get("guard"));
      }
      Script script = new Script(new File(setup.get("file").asText()), setup.path("features"));
      if (kind.equals("setup")) script.plugIns.refuseUnknownFunctions();
      script.startScriptEngines();
      if (kind.equals("inspect")) Link.send(script.describe());
      else if (kind.equals("backends")) Backends.serve(script.backends);
      else new Worker(script, setup).run();
    } catch (Throwable error) {
      Link.send(Link.object("kind", "failed", "message", reasonOf(error), "file", null, "line", null));
    }
    // Use `halt`, because scripts and plug-ins may have left threads and shutdown hooks that never end.
    Runtime.getRuntime().halt(0);
  }

  static String reasonOf(Throwable error) {
    Throwable cause = Objects.requireNonNullElse(ExceptionUtils.getRootCause(error), error);
    if (cause instanceof com.thoughtworks.xstream.mapper.CannotResolveClassException
        || cause instanceof ClassNotFoundException)
      return "the plan needs the class " + cause.getMessage() + ", and no plug-in of this JMeter has it";
    return cause instanceof Refusal ? cause.getMessage() : cause.toString();
  }

  /** Sends one request to a local stub. The HTTP client takes seconds to load, which would delay the run's start. */
  private static void warmUp() throws IOException, InterruptedException {
    if (System.getProperty("http.proxyHost") != null) return;
    HttpServer stub = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    stub.createContext("/", exchange -> exchange.sendResponseHeaders(204, -1));
    stub.start();
    HTTPSamplerProxy sampler = new HTTPSamplerProxy();
    sampler.setPath("http://127.0.0.1:" + stub.getAddress().getPort());
    sampler.setMethod("GET");
    sampler.setResponseTimeout("10000");
    // Use a separate thread, or all JMeter threads would inherit the main thread's HTTP client.
    Thread thread = new Thread(() -> {
      JMeterContextService.getContext().setVariables(new JMeterVariables());
      sampler.sample();
      sampler.threadFinished();
    });
    thread.start();
    thread.join();
    stub.stop(0);
  }

  /** Initialises JMeter by running it with --version, which applies its properties, proxy and class path. */
  private static void startJmeter(JsonNode flags, JsonNode jars) throws ReflectiveOperationException {
    Field loader = NewDriver.class.getDeclaredField("loader");
    loader.setAccessible(true);
    Thread.currentThread().setContextClassLoader((ClassLoader) loader.get(null));
    List<String> args = new ArrayList<>(List.of("--version"));
    // JMeter finds no function at all if it meets a jar without a manifest while it looks for plug-ins.
    List<String> plugIns = new ArrayList<>();
    for (JsonNode path : jars) {
      // A folder that has only jars in its subfolders does not exist on an agent.
      if (!path.asText().endsWith(".jar")) {
        if (new java.io.File(path.asText()).isDirectory()) plugIns.add(path.asText());
        continue;
      }
      try (var jar = new java.util.jar.JarFile(path.asText())) {
        if (jar.getManifest() != null) plugIns.add(path.asText());
      } catch (IOException broken) {
        throw new Refusal(path.asText() + " is not a jar: " + broken.getMessage());
      }
    }
    flags.forEach(flag -> args.add(flag.asText()));
    // This overrides the user's own search_paths, whose jars and folders are among these.
    if (!plugIns.isEmpty()) args.add("-Jsearch_paths=" + String.join(";", plugIns));
    System.setProperty(JMeter.JMETER_NON_GUI, "true");
    JMeter jmeter = new JMeter();
    PrintStream out = System.out;
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    System.setOut(new PrintStream(printed));
    jmeter.start(args.toArray(new String[0]));
    System.setOut(out);
    if (JMeterUtils.getJMeterProperties() == null || JMeterUtils.getProperty("START.MS") == null)
      throw new Refusal("JMeter refused its flags: " + printed.toString().lines().findFirst().orElse(""));
    if (!JMeterUtils.getJMeterVersion().startsWith("5.6"))
      throw new Refusal("this is JMeter " + JMeterUtils.getJMeterVersion() + ", and loadswarm needs 5.6");
  }
}
