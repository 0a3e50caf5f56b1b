import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.List;
import org.apache.kafka.common.config.ConfigDef;

/** Prints the lines of configurations.tsv for the Kafka release on the class path. See README.md. */
public class Configurations {
    /** Classes that hold a ConfigDef in some release. Those that end with `$` are Scala objects. */
    private static final List<String> CLASSES = List.of(
        "kafka.log.LogConfig$",
        "kafka.server.DynamicConfig$Broker$",
        "kafka.server.KafkaConfig$",
        "org.apache.kafka.coordinator.group.GroupConfig",
        "org.apache.kafka.server.config.AbstractKafkaConfig",
        "org.apache.kafka.server.config.DynamicConfig$Broker",
        "org.apache.kafka.server.metrics.ClientMetricsConfigs",
        "org.apache.kafka.storage.internals.log.LogConfig");

    public static void main(String[] arguments) throws ReflectiveOperationException {
        for (String name : CLASSES) {
            try {
                print(Class.forName(name));
            } catch (ClassNotFoundException error) {
                System.err.println("not in this release: " + name);
            }
        }
    }

    private static void print(Class<?> holder) throws ReflectiveOperationException {
        for (Field field : holder.getDeclaredFields()) {
            if (ConfigDef.class.isAssignableFrom(field.getType())) {
                field.setAccessible(true);
                Object owner = Modifier.isStatic(field.getModifiers()) ? null : holder.getField("MODULE$").get(null);
                for (ConfigDef.ConfigKey key : ((ConfigDef) field.get(owner)).configKeys().values()) {
                    System.out.println(key.name + "\t" + key.type);
                }
            }
        }
    }
}
