// Sees which files and environment variables a plan asks for, however it makes their names, and collects what is new for
// the agent (engine/child/run-folder.ts). The security manager of Guard.java reports the files.

package loadswarm;

import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.security.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import org.apache.commons.lang3.reflect.FieldUtils;

final class Uses {
  /** Beyond this many uses, the earlier ones are forgotten, and so are reported again if they recur. */
  private static final int MAX_REMEMBERED = 200_000;
  /** Libraries look here for the settings of a machine. Hidden folders, such as ~/.groovy, count too. */
  private static final Pattern OF_MACHINE = Pattern.compile("/(proc|sys|dev|usr|lib\\w*|s?bin|etc)/.*|.*/\\..*");
  private static final Set<String> OPENERS = Set.of("java.io.FileInputStream", "java.io.RandomAccessFile",
      "sun.nio.fs.UnixChannelFactory");
  private static final Set<String> LISTERS = Set.of("normalizedList", "newDirectoryStream");
  private static final Pattern SCRIPTING = Pattern.compile("groovy|^bsh\\.|jexl|javascript");
  /** These classes lie between the code that reads a variable and this one. */
  private static final Pattern OF_PLATFORM = Pattern.compile("(java|jdk|sun)\\.|loadswarm\\.Uses");
  /** A script reads a variable through its engine or a class without a package, and the plan's text through a function. */
  private static final Pattern OF_TEST = Pattern.compile(SCRIPTING.pattern() + "|^[^.]*$|\\.functions\\.");
  /** These search the class path. The last two are JMeter's, and also list the files that it will not load. */
  private static final Pattern OF_CLASS_PATH = Pattern.compile("ClassLoader|URLClassPath|\\.(ClassFinder|NewDriver)$");
  private static Uses installed;

  private record Use(String way, String name) {}

  private final Path root;
  private final List<Path> programs = List.of(Path.of(System.getProperty("java.home")),
      Path.of(System.getProperty("jmeter.home")).toAbsolutePath());
  /** The list of the variables that have stayed with the user (engine/recording/unsent.ts). */
  private final String unsent = Objects.requireNonNullElse(System.getenv("LOADSWARM_UNSENT"), "");
  private final Set<Use> known = ConcurrentHashMap.newKeySet();
  private final Queue<Use> fresh = new ConcurrentLinkedQueue<>();
  /** True while this class itself looks at a file, which the security manager reports too. */
  private final ThreadLocal<Boolean> isLooking = ThreadLocal.withInitial(() -> false);

  private Uses(Path root) {
    this.root = root;
  }

  /**
   * Starts watching. `root` is the folder of the run's files, or null for the user's own. Call this in any case before
   * there is a security manager, which would otherwise ask this class about the file that it is loaded from.
   */
  static void install(String root) throws IllegalAccessException {
    if (root == null) return;
    Uses uses = new Uses(Path.of(root));
    // Load the classes that a check needs now, because loading them would cause another check.
    uses.look(root, false);
    uses.fresh.clear();
    Map<String, String> real = new HashMap<>(System.getenv());
    real.remove("LOADSWARM_UNSENT");
    // Replace the map behind both forms of `System.getenv`, because a script may keep it and look a name up later.
    FieldUtils.writeField(System.getenv(), "m", new AbstractMap<String, String>() {
      @Override
      public String get(Object name) {
        if (name instanceof String text && !real.containsKey(text)) uses.noteUnset(text);
        return real.get(name);
      }

      @Override
      public boolean containsKey(Object name) {
        return get(name) != null;
      }

      @Override
      public Set<Entry<String, String>> entrySet() {
        return new AbstractSet<>() {
          @Override
          public Iterator<Entry<String, String>> iterator() {
            if (isInScript()) uses.noteListing();
            return real.entrySet().iterator();
          }

          @Override
          public int size() {
            return real.size();
          }
        };
      }
    }, true);
    // The outer map keeps its views of the one that was replaced.
    for (String view : List.of("entrySet", "keySet", "values")) FieldUtils.writeField(System.getenv(), view, null, true);
    installed = uses;
  }

  /** A script that asks in every loop pays for the look at the stack only once. */
  private void noteUnset(String name) {
    if (known.contains(new Use("unset", name))) return;
    boolean isOfTest = isReadByTest();
    if (unsent.contains((isOfTest ? "" : "@") + hashOf(name)))
      awaitEnd(List.of(name), () -> Link.send(Link.object("kind", "unsent", "name", name)));
    note(isOfTest ? "unset" : "unsetInLibraries", name);
  }

  private void noteListing() {
    List<String> names = Arrays.stream(unsent.split(" ")).filter(item -> item.startsWith("*"))
        .map(item -> item.substring(1)).toList();
    if (!names.isEmpty() && isReadByTest()) awaitEnd(names, () -> Link.send(Link.object("kind", "listed", "names", names)));
    note("unset", "*");
  }

  private static boolean isReadByTest() {
    String reader = StackWalker.getInstance().walk(frames -> frames.map(StackWalker.StackFrame::getClassName)
        .filter(className -> !OF_PLATFORM.matcher(className).lookingAt()).findFirst().orElse(""));
    return OF_TEST.matcher(reader).find();
  }

  /** Has the run aborted, and never returns, because JMeter would catch an exception and send the request all the same. */
  private void awaitEnd(List<String> names, Runnable abort) {
    for (String name : names) fresh.add(new Use("unset", name));
    abort.run();
    new Semaphore(0).acquireUninterruptibly();
  }

  private static String hashOf(String name) {
    try {
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(name.getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(digest, 0, 5);
    } catch (NoSuchAlgorithmException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  private static boolean isInScript() {
    return StackWalker.getInstance().walk(all -> all.anyMatch(frame -> SCRIPTING.matcher(frame.getClassName()).find()));
  }

  static void onFile(String name, boolean isWrite) {
    Uses uses = installed;
    if (uses == null || uses.isLooking.get()) return;
    uses.isLooking.set(true);
    try {
      uses.look(name, isWrite);
    } catch (InvalidPathException noPath) {
      // The caller fails by itself.
    } finally {
      uses.isLooking.set(false);
    }
  }

  /** Returns the new uses in the JSON format of the type `Uses`, or null if nothing is watched. */
  static Map<String, Object> drain(boolean isFinal) {
    if (installed == null) return null;
    Map<String, List<String>> ways = new HashMap<>();
    for (Use use = installed.fresh.poll(); use != null; use = installed.fresh.poll())
      ways.computeIfAbsent(use.way, unused -> new ArrayList<>()).add(use.name);
    Map<String, Object> uses = Link.object("isFinal", isFinal);
    uses.putAll(ways);
    return uses;
  }

  /** Forgets what setup has used, so that the load's use of the same files is reported. */
  static void forget() {
    if (installed != null) installed.known.clear();
  }

  private void look(String given, boolean isWrite) {
    Path path = Path.of(given).toAbsolutePath().normalize();
    String name = path.toString();
    boolean isOwn = path.startsWith(root);
    if (!isOwn && (OF_MACHINE.matcher(name).matches() || programs.stream().anyMatch(path::startsWith))) return;
    if (isWrite) {
      // The user may have the folder, and folders do not travel without files.
      if (note("written", name) && isOwn) path.getParent().toFile().mkdirs();
      return;
    }
    if (known.contains(new Use("read", name))) return;
    String way = StackWalker.getInstance().walk(frames -> wayOf(frames.limit(16).toList()));
    if (way == null) return;
    if (way.equals("listed")) note(way, name + "/*");
    else if (note(way, name) && !new File(name).exists()) fresh.add(new Use(way.equals("read") ? "missed" : "absent", name));
  }

  /** Returns null if a class loader asks, because it tries many names for each word of a script. */
  private static String wayOf(List<StackWalker.StackFrame> frames) {
    String way = "probed";
    for (var frame : frames) {
      if (OF_CLASS_PATH.matcher(frame.getClassName()).find()) return null;
      if (OPENERS.contains(frame.getClassName())) way = "read";
      if (LISTERS.contains(frame.getMethodName())) way = "listed";
    }
    return way;
  }

  private boolean note(String way, String name) {
    if (known.size() >= MAX_REMEMBERED) known.clear();
    Use use = new Use(way, name);
    return known.add(use) && fresh.add(use);
  }
}
